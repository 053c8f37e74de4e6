package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

// variedKey has, in a record's metadata, a digest of the key's headers that Vary or the mirror's cache key has.
const variedKey = ":varied"

// maxVariantSize is what the digests of a host, a token and a credential add to the prefix of a name.
const maxVariantSize = 3*32 + len("&@all=")

// A cached is the part of an order that uses the Cache API.
type cached struct {
	prefix string // of the names for all hosts and credentials; "": the key is too long for one
	host   string
	chosen bool        // the handler has given a key of its own
	status int         // of the response to put
	header http.Header // likewise
	tags   []string    // likewise
}

// cachedOf checks an operation of the Cache API, and returns the target of its key. The host is only a part of the key, so it may be any.
func (a *asker) cachedOf(r *web.Request) (_ *cached, target string, err error) {
	host, target, rest, err := urlOfKey(r)
	if err != nil {
		return nil, "", err
	}
	switch status, wrong := r.Caching.Status, cmp.Or(mirror.CheckTarget(target), checkHeader(r.Caching.Header)); {
	case wrong != nil:
		return nil, "", fmt.Errorf("%w: %w", web.ErrInvalid, wrong)
	case !slices.Contains([]string{http.MethodGet, http.MethodPut, http.MethodDelete}, r.Method):
		return nil, "", fmt.Errorf("%w: method %.40q: GET, PUT or DELETE expected for a cache", web.ErrInvalid, r.Method)
	case r.Method == http.MethodPut && (status < http.StatusOK || status > 599):
		return nil, "", fmt.Errorf("%w: a status from 200 to 599 expected for a cache, not %d", web.ErrInvalid, status)
	}
	target, host = mirror.Encoded(target), strings.ToLower(cmp.Or(host, mirror.WithoutUsualPort(a.shownHost())))
	owner := keyOf(append(appendText(appendText(appendText(nil, a.handler.Name), r.Caching.Cache), target), rest...))
	c := &cached{host: host, chosen: r.Caching.Key != "", status: r.Caching.Status, header: r.Caching.Header, tags: r.Caching.Tags}
	forms := []string{mirror.Abbreviated(target), target}
	if mirror.HasSecret(target) {
		forms = forms[:1]
	}
	for _, form := range forms {
		prefix := form[1:] + "#" + mirror.PutKey + hex.EncodeToString(owner[:16])
		if leavesRoom := len(prefix)+maxVariantSize <= registry.MaxName; registry.CheckName(prefix) == nil && (leavesRoom || c.prefix == "") {
			c.prefix = prefix
		}
	}
	return c, target, nil
}

// urlOfKey returns the URL under which an operation finds its entry. A key of its own takes the place of
// the request's URL. rest is that key, unless the URL says all of it.
func urlOfKey(r *web.Request) (host, target, rest string, err error) {
	key := r.Caching.Key
	if key == "" {
		host, target, err = splitURL(r.URL)
		return host, mirror.WithoutSingleDots(target), "", err
	}
	switch host, target, err = splitURL(key); {
	case err != nil || mirror.CheckTarget(target) != nil:
		return "", "/", key, nil
	case strings.Contains(key, "#") || mirror.Encoded(target) != target:
		return host, target, key, nil
	}
	return host, target, "", nil
}

// An entryKey is a key of the Cache API, as the present client has it.
type entryKey struct {
	name        string
	whyNot      string // says why nothing is stored for it, or is ""
	fields      mirror.Fields
	keyed       []string      // the names of those among fields that the mirror has in the key of any read, sorted
	credentials mirror.Fields // those that the name has
	private     bool
	onlyPublic  bool // it has a cookie that the name lacks
}

// entryKeyOf keeps the key's headers and credentials in its name, as the mirror does for a read. If clients need a token, that is in the
// name too, because a response may have been made of what other tokens cannot read.
func (a *asker) entryKeyOf(o *order) (e entryKey) {
	s, isCookie := a.setup, func(f mirror.Field) bool { return f.Name == "Cookie" }
	if e.fields = s.Rule(o.target).Cookies(a.appendFields(nil, o)); s.IgnoresCookies(e.fields) {
		e.fields = slices.DeleteFunc(e.fields, isCookie)
	}
	e.fields = s.withMarks(s.withMarks(e.fields, a.set), o.set)
	passes := s.Credentials == mirror.CredentialsPass
	for _, f := range e.fields {
		switch role := s.RoleOf(f); {
		case role == mirror.RoleHashed, role == mirror.RoleVary && f.Name != "Accept": // browsers differ in that; where it counts, Vary says so
			e.keyed = append(e.keyed, f.Name)
		case role != mirror.RoleCredential:
		case !passes || e.fields.Marked(mirror.MarkLogin, f.Name):
			e.credentials = append(e.credentials, f)
		case isCookie(f):
			e.onlyPublic = true
		default:
			e.whyNot = "the key is a request with a credential; use its URL as the key, or give the mirror `credentials: private`"
			return e
		}
	}
	slices.Sort(e.keyed)
	variant := []byte(o.cached.host)
	if len(e.keyed) > 0 {
		variant = append(append(variant, ' '), e.varied(nil)...)
	}
	digest := keyOf(variant)
	name := hex.AppendEncode([]byte(o.cached.prefix), digest[:16])
	if token := a.guest.ClientToken(); token != "" {
		digest = keyOf([]byte(token))
		name, e.private = hex.AppendEncode(name, digest[:16]), true
	}
	if len(e.credentials) > 0 {
		name, e.private = s.Signer.Append(name, &s.Options, e.credentials), true
	}
	if e.name = string(name); o.cached.prefix == "" || registry.CheckName(e.name) != nil {
		e.whyNot = "the key's URL is too long; use a digest of it"
	}
	return e
}

// takes reports whether the key may store and get a response with these lines of Cache-Control.
func (e *entryKey) takes(cacheControl []string) bool {
	return !e.onlyPublic || headers.ParseCacheControl(cacheControl).Public
}

// varied returns the value for variedKey.
func (e *entryKey) varied(vary []string) string {
	names := slices.Clone(e.keyed)
	for name := range headers.Members(vary...) {
		if name = http.CanonicalHeaderKey(name); name != "Accept-Encoding" { // the node packs bodies itself
			names = append(names, name)
		}
	}
	selection := mirror.SelectionOf(names, e.fields)
	return hex.EncodeToString(selection[:])
}

// lookUpCached returns the fresh entry for a key, without its response, or nil.
func (a *asker) lookUpCached(ctx context.Context, o *order) *input {
	e := a.entryKeyOf(o)
	if e.whyNot != "" {
		return nil
	}
	q := registry.Query{Registry: a.server.name, Name: e.name, Kind: registry.KindResponse, MaxAge: -1,
		OnlyCached: true, Tentative: true, Aside: a.trial, Private: mirror.IsPrivate(e.name), Timeout: a.setup.Timeout}
	got, err := a.setup.cache.Lookup(ctx, &q)
	if err != nil || got.Stale {
		return nil
	}
	h := a.setup.headOf(got.Record)
	vary, _ := got.Record.Metadata.Get("Vary")
	varied, _ := got.Record.Metadata.Get(variedKey)
	cacheControl, _ := got.Record.Metadata.Get("Cache-Control")
	if h.Status == 0 || varied != e.varied(strings.Split(vary, "\n")) || !e.takes(strings.Split(cacheControl, "\n")) {
		return nil
	}
	in := &input{order: o, head: h, record: got.Record, private: e.private, standing: standingOf(h, &got), counted: traffic.Request{Outcome: traffic.Local}}
	in.identity = keyOf(binary.BigEndian.AppendUint64([]byte(e.name), got.Record.Hash()))
	return in
}

// useCache carries out an operation of the Cache API. Only a hit is an input that others would get too.
func (k *call) useCache(ctx context.Context, o *order, body *web.Body) (in *input, err error) {
	if k.trial && o.method != http.MethodGet {
		return nil, web.ErrNotTried
	}
	asOf, status, whyNot := k.firstPosition(), web.StatusNoEntry, ""
	switch o.method {
	case http.MethodGet:
		if in = k.lookUpCached(ctx, o); in != nil {
			in.Response = web.Response{Status: in.head.Status, Header: k.setup.Head(in.record).Header(), Body: web.BodyOf(in.record.Document, in.head.Gzip)}
			if in.head.Gzip {
				delete(in.Header, "Content-Encoding")
			} else {
				in.Header.Set("Content-Length", strconv.Itoa(len(in.record.Document)))
			}
			return in, nil
		}
	case http.MethodPut:
		status = http.StatusNoContent
		whyNot, err = k.put(o, body, asOf)
	case http.MethodDelete:
		if k.lookUpCached(ctx, o) != nil {
			status = http.StatusNoContent
		}
		err = k.deleteCached(o)
	}
	in = &input{order: o, counted: traffic.Request{Outcome: traffic.Local}}
	if in.respond(status, nil); whyNot != "" {
		in.Warning = "cache.put has stored nothing: " + whyNot
	}
	return in, err
}

// firstPosition returns the position at which the call has first used the Cache API, or last deleted from it.
func (k *call) firstPosition() registry.Position {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.position == nil {
		k.position = new(k.setup.cache.Position())
	}
	return *k.position
}

// deleteCached purges a key on all nodes, for all hosts and credentials.
func (k *call) deleteCached(o *order) error {
	if o.cached.prefix == "" {
		return nil
	}
	err := k.guest.Fork(k.server.control, nil, nil).Invalidate(registry.ModeHard, []registry.Selector{{Key: registry.Key{Registry: k.server.name}, Prefix: o.cached.prefix}})
	k.mu.Lock()
	defer k.mu.Unlock()
	k.position = new(k.setup.cache.Position())
	return err
}

// put stores a response, or says why not. As in Workers, that is no error for the handler.
func (k *call) put(o *order, body *web.Body, asOf registry.Position) (whyNot string, _ error) {
	e, body := k.entryKeyOf(o), cmp.Or(body, web.BodyOf(nil, false))
	switch {
	case e.whyNot != "":
		return e.whyNot, nil
	case !e.takes(o.cached.header["Cache-Control"]):
		return "the key is a request with a cookie; add public to the response's Cache-Control, or use the URL as the key", nil
	case o.cached.status == web.StatusNoEntry || o.cached.status == http.StatusNotModified:
		return "the response has the status 304 or 504", nil
	}
	document, err := body.LoadUpTo(bodies.Short, nil)
	if errors.Is(err, web.ErrTooLarge) {
		return fmt.Sprintf("the body has more than %d MiB; fetch it with a TTL instead", bodies.Short>>20), nil
	}
	if err != nil {
		return "", err
	}
	k.mu.Lock()
	inputs, h := inputsOf(k.trace), http.Header{}
	k.mu.Unlock()
	maps.Copy(h, o.cached.header)
	maps.DeleteFunc(h, func(name string, _ []string) bool { return isOfFraming(name) })
	mirror.EndToEnd(h)
	originPacks := body.Gzip || slices.ContainsFunc(inputs, func(in *input) bool { return in.Body.Gzip })
	if originPacks && h["Content-Encoding"] == nil && len(document) >= minPacked { // see [worthPacking]
		document, h["Content-Encoding"] = pack(document), []string{"gzip"}
	}
	h[variedKey] = []string{e.varied(h["Vary"])}
	rec, whyNot := upstream.RecordOfPut(&k.setup.Options, e.name, o.cached.status, h, document, o.cached.tags)
	switch {
	case rec == nil:
		return whyNot, nil
	case slices.ContainsFunc(inputs, func(in *input) bool { return !isCheck(in, o) && k.isForClientAlone(in, &e) }):
		return "the handler has fetched with the client's credential, and that response is not public; " +
			`if that fetch only checks the client, give it cache: "no-store", and put the user into the key's cf.cacheKey`, nil
	case anyUnsynced(inputs):
		return "this node is not synced, and no upstream has confirmed what the handler has read", nil
	case !k.stillHas(inputs):
		return "a response that the handler has fetched has changed or been invalidated meanwhile", nil
	}
	if host := k.setup.HostOfRequest(k.asker.fields); host == mirror.HostName(o.cached.host) { // a key of another host may be shared by all
		mirror.TagHost(rec, host)
	}
	k.setup.cache.Put(rec, asOf)
	return "", nil
}

// isCheck reports whether an input seems to have only told who the client is, and the handler has made the key of a put from that.
func isCheck(in *input, put *order) bool {
	return put.cached.chosen && in.order.mode == web.ModeNoStore && !in.order.inherits
}

// isForClientAlone reports whether an input was fetched with a credential of the client that a key lacks, and
// its origin has not allowed to share it (RFC 9111, section 3.5).
func (k *call) isForClientAlone(in *input, e *entryKey) bool {
	if said := headers.ParseCacheControl(in.Header["Cache-Control"]); !in.private || in.order.cached != nil || said.Public || said.SMaxAge.Present {
		return false
	}
	set, secrets := slices.Concat(k.set, in.order.set), k.secretsIn(e.credentials)
	return slices.ContainsFunc(k.appendFields(nil, in.order), func(f mirror.Field) bool {
		isInKey := slices.ContainsFunc(e.credentials, func(own mirror.Field) bool { _, own = mirror.MarkOf(own); return own.Name == f.Name }) ||
			slices.ContainsFunc(secrets, func(secret string) bool { return hasSecret(f.Value, secret) })
		return k.isClientCredential(f, set) && !isInKey
	})
}

// stillHas reports whether no purge or change has ended a stored response or value among the inputs.
func (k *call) stillHas(inputs []*input) bool {
	for _, was := range inputs {
		if was.identity == (key{}) || was.order.cached != nil { // a handler may replace or delete what it has matched
			continue
		}
		now, _ := k.look(was.order, new(inner))
		if now == nil {
			return false
		}
		same := now.identity == was.identity
		if (recalled{inputs: []*input{now}}).release(); !same {
			return false
		}
	}
	return true
}
