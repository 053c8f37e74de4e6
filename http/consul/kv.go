package consul

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/blocking"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
)

// A KeyStore is the part of one Consul's KV store that the node caches.
type KeyStore struct {
	Registry             string // of kind keys, with a record for each prefix
	Consul               string // the registry of the services of the same Consul
	Home                 bool   // it is the Consul that a request means if it names none
	Namespace, Partition string // "": the default one
	Prefixes             []string
}

func (a *api) keyStores() []KeyStore {
	if a.KeyStores == nil {
		return nil
	}
	return a.KeyStores()
}

// A keyQuery is a read of the KV store.
type keyQuery struct {
	query
	key           string       // or the prefix of a list
	recurse, keys bool         // the forms of a list
	record        registry.Key // that has the answer
	wider         bool         // the list also has keys outside of that record, if any exist
}

func (q *keyQuery) lists() bool { return q.recurse || q.keys }

// cachedKeys returns the read that a request is, or false if it is none or asks
// for keys that the node does not cache.
func (a *api) cachedKeys(c face.Call) (q keyQuery, ok bool) {
	path, ok := strings.CutPrefix(c.Name(), "kv/")
	if !ok || c.Method() != http.MethodGet && c.Method() != http.MethodHead {
		return q, false
	}
	key, err := c.Unescape(path)
	if err != nil || !utf8.ValidString(key) || !consulkv.Addressable(key) { // JSON does not keep other bytes than UTF-8
		return q, false
	}
	q.key, q.consistent = key, a.consistent(c, staleKeys+key)
	_, q.recurse = c.Query("recurse")
	_, q.keys = c.Query("keys")
	for _, s := range a.keyStores() {
		if !a.means(c, &s) {
			continue
		}
		longest := -1
		for _, prefix := range s.Prefixes {
			if len(prefix) > longest && strings.HasPrefix(key, prefix) {
				longest, q.record = len(prefix), registry.Key{Registry: s.Registry, Name: consulkv.Name(prefix)}
			}
		}
		if longest >= 0 {
			return q, true
		}
		// consul-template and Traefik list the folder app/ as "app", which also matches apple.
		if q.lists() && slices.Contains(s.Prefixes, key+"/") {
			q.record, q.wider = registry.Key{Registry: s.Registry, Name: consulkv.Name(key + "/")}, true
			return q, true
		}
	}
	return q, false
}

// means reports whether a request is about the datacenter, namespace and partition
// of a store. Unlike services, the keys of other datacenters never stand in.
func (a *api) means(c face.Call, s *KeyStore) bool {
	for _, part := range [...]struct{ asked, own string }{{byNamespace.of(c), s.Namespace}, {byPartition.of(c), s.Partition}} {
		if (part.asked != "" || !s.Home) && cmp.Or(part.asked, "default") != cmp.Or(part.own, "default") {
			return false
		}
	}
	known := a.Datacenters()
	from := known.Registries(byDatacenter.of(c))
	if slices.Contains(from, "") {
		return s.Home || known.Of(s.Consul) == known.Local()
	}
	return slices.Contains(from, s.Consul)
}

// keyOrForward answers a read of cached keys, unless a Consul behind the node knows
// better. u may be nil.
func (a *api) keyOrForward(c face.Call, q *keyQuery, u *Upstream) error {
	if u == nil || !q.consistent && !q.wider {
		return a.key(c, q)
	}
	err := a.forward(c, u)
	if _, down := errors.AsType[downError](err); !down || q.consistent {
		return err
	}
	if q.block(c) == nil && q.hasConsulsAnswer() {
		return err // the client has Consul's whole list, and keeps it after an error
	}
	return a.key(c, q)
}

// key answers a read of cached keys. It waits for a change if the client knows
// their present state.
func (a *api) key(c face.Call, q *keyQuery) error {
	if err := c.AuthorizeRead(); err != nil {
		return err
	}
	if q.key == "" && !q.lists() {
		return refuse(http.StatusBadRequest, "Missing key name")
	}
	if err := cmp.Or(q.block(c), q.staleness(c)); err != nil {
		return err
	}
	if q.consistent && q.permitted(c) {
		if err := a.readThrough(c, registry.KindKeys, []string{q.record.Registry}, q.record.Name); err != nil {
			return err
		}
	}
	v, err := a.viewKeys(c, q)
	if err != nil {
		return keyFailure(err)
	}
	if wait := q.keyPatience(&v); wait > 0 {
		known, wasAhead := v.hash, q.isAheadOf(&v)
		to := registry.Subscribe{Registry: q.record.Registry, Names: []string{q.record.Name}, Kind: registry.KindKeys}
		if err := c.Await(to, wait, func() (changed bool, err error) {
			v, err = a.viewKeys(c, q)
			if err == nil && q.isAheadOf(&v) {
				c.LookAgain()
				return false, nil
			}
			return err != nil || v.hash != known || wasAhead, err
		}); err != nil {
			return keyFailure(err)
		}
		if q.isAheadOf(&v) {
			return keyFailure(blocking.ErrBehind)
		}
		if v.hash != known { // the client's index may have the same few bits of it by chance
			q.index = 0
		}
	}
	if err := q.tolerates(v.from); err != nil {
		return keyFailure(err)
	}
	q.contact(c, q.keyIndex(&v), v.from)
	if q.wider { // as Consul answers a token that may read only the folder
		c.SetHeader("X-Consul-Results-Filtered-By-Acls", "true")
	}
	return q.write(c, &v)
}

// keyFailure translates an error. It does not use status 500, which Spring Cloud
// Consul takes for "no keys": applications would start with their default values.
func keyFailure(err error) error {
	f, _ := errors.AsType[*face.Failure](failure(err))
	if f.Status >= http.StatusInternalServerError {
		return refuse(http.StatusFailedDependency, "%s", f.Detail)
	}
	return f
}

// permitted reports whether the caller may read the key, or may ask for the list.
func (q *keyQuery) permitted(c face.Call) bool {
	may, in := c.Reads(), q.record.Registry
	return may.ReachKeys(in) && (q.lists() || may.AllowKey(in, q.key))
}

// viewKeys returns the keys that the client asks for and may read.
func (a *api) viewKeys(c face.Call, q *keyQuery) (keyView, error) {
	may, in := c.Reads(), q.record.Registry
	if !q.permitted(c) {
		return keyView{}, refuse(http.StatusForbidden, "Permission denied: the token may read only some names; for keys it needs a rule such as %s/PREFIX*", in)
	}
	out, err := c.Lookup(registry.KindKeys, in, q.record.Name)
	if errors.Is(err, registry.ErrNotFound) { // a prefix without keys has a record too
		return keyView{}, refuse(http.StatusInternalServerError, "a reload has taken the prefix out of kv; ask again")
	}
	if err != nil {
		return keyView{}, err
	}
	all, ok := out.Record.Derived(&a.snapshots).(consulkv.Snapshot)
	if !ok {
		if all, err = consulkv.Parse(out.Record.Document); err != nil {
			return keyView{}, err
		}
		out.Record.Derive(&a.snapshots, all)
	}
	if !q.lists() {
		return newKeyView(all.Only(q.key), &out.Answer), nil
	}
	some := all.Below(q.key)
	if may != nil {
		some = slices.DeleteFunc(slices.Clone(some), func(e consulkv.Entry) bool { return !may.AllowKey(in, e.Key) })
	}
	v := newKeyView(some, &out.Answer)
	v.whole = len(some) == len(all)
	return v, nil
}

// write answers in the form that the client wants. As in Consul, keys wins over
// recurse, and both win over raw.
func (q *keyQuery) write(c face.Call, v *keyView) error {
	_, raw := c.Query("raw")
	switch {
	case len(v.entries) == 0 && (!q.keys || q.key != ""):
		return noSuchKey(c, v.from)
	case q.keys:
		separator, ok := c.Query("separator")
		if !ok {
			separator, _ = c.Query("seperator") // Consul still takes its first spelling
		}
		body, _ := json.Marshal(v.entries.Keys(q.key, separator)) // strings cannot fail; unlike encode, this escapes as Consul does
		return c.Write(v.from, mediaTypeJSON, body)
	case v.whole:
		return c.WriteBody(v.from, mediaTypeJSON, face.Body{Bytes: v.from.Record.Document, Hash: v.from.Record.Hash()})
	case raw && !q.recurse:
		value, err := v.entries[0].Value()
		if err != nil {
			return keyFailure(err)
		}
		return c.Write(v.from, "text/plain", value)
	}
	list := make([][]byte, len(v.entries))
	for i := range list {
		list[i] = v.entries[i].JSON
	}
	return c.Write(v.from, mediaTypeJSON, join(list))
}

// noSuchKey says that a key does not exist, and how old that knowledge is.
func noSuchKey(c face.Call, from *registry.Answer) error {
	c.SetNumber("Age", uint64(max(from.Age.Seconds(), 0)))
	c.SetHeader("Cache-Control", "no-cache")
	return refuse(http.StatusNotFound, "")
}

// notCached refuses a read of keys that only Consul can answer.
func notCached(c face.Call) error {
	key, _ := c.Unescape(strings.TrimPrefix(c.Name(), "kv/")) // without the key, the advice still holds
	return refuse(http.StatusForbidden, "Endpoint is blocked by agent configuration: this node does not cache all keys that begin with %.200q; "+
		"add such a prefix to kv of the registry for that Consul, or set consul.proxy", key)
}
