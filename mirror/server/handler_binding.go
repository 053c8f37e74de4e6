package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A binding lets a handler read a registry that is no mirror. The operator has granted that to the handler, so
// neither the client's token nor a filter has a say. Such a read is an input like a fetch: a kept result
// holds while the record is the same.

// A Cache is that of the node, for what a handler reads and stores past the access control of the mirrors.
type Cache interface {
	Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error)
	// Claim asks whether the stranger may fetch a URL.
	Claim(ctx context.Context, q *registry.Query) mirror.Grant
	// FetchRange carries out the [mirror.TaskRange] of the ticket in ctx.
	FetchRange(ctx context.Context, key registry.Key)
	// Revoke ends the entries with the tag of a credential.
	Revoke(registryName, tag string)
	// OfWrite returns the selectors for what a write has changed, as they may reach a disk.
	OfWrite(changed []registry.Selector) []registry.Selector
	// Silence returns the meter of an origin, which counts by Time.
	Silence(registryName string) *silence.Meter
	Time() time.Duration
	// CheckName returns an error if a registry cannot have a name.
	CheckName(key registry.Key) error
	// AllowsStale reports whether the operator has written a stale_if_error for a registry.
	AllowsStale(registryName string) bool
	// MayLackInvalidations reports whether the node is not synced.
	MayLackInvalidations() bool
	// AwaitFirstSync waits briefly for a member that has just started, and reports whether it is synced.
	AwaitFirstSync(ctx context.Context) bool
	// LastAbsence reports whether a registry that fails has last said that it lacks a name.
	LastAbsence(key registry.Key) (age time.Duration, known bool)
	// Position returns that of the newest invalidation.
	Position() registry.Position
	// PurgedAt returns the position of the newest invalidation of a whole mirror, or of everything.
	PurgedAt(mirror string) registry.Position
	// Put stores a response, unless an invalidation after asOf covers it.
	Put(rec *registry.Record, asOf registry.Position)
}

// A bound is the part of an order that reads a binding.
type bound struct {
	record registry.Key
	kind   registry.Kind // that of Consul's keys, or else ""
	key    string        // of Consul, within the record

	details traffic.Details // of each read
}

// bindingOrderOf checks the read of a binding, whose key is the query of the URL.
func (a *asker) bindingOrderOf(r *web.Request, b web.Binding) (*order, error) {
	key, err := url.PathUnescape(strings.TrimPrefix(r.URL, "/?"))
	switch {
	case err != nil || r.Method != http.MethodGet || !strings.HasPrefix(r.URL, "/?"):
		return nil, fmt.Errorf("%w: the registry %s is no mirror, so a handler can only get its values", web.ErrInvalid, b.Registry)
	case b.Exact && key != "":
		return nil, fmt.Errorf("%w: the binding is for the one name %s; no key expected", web.ErrDenied, b.Prefix)
	}
	read := &bound{record: registry.Key{Registry: b.Registry, Name: registry.NameOfKey(b.Prefix + key)}}
	if prefixes := a.setup.prefixes(b.Registry); prefixes != nil {
		read.kind, read.key = registry.KindKeys, b.Prefix+key
		if read.record.Name = recordOfKey(prefixes, read.key); read.record.Name == "" {
			return nil, fmt.Errorf("%w: the node caches no key %.100q; add its prefix to kv of the registry", web.ErrDenied, read.key)
		}
	} else if err := a.setup.cache.CheckName(read.record); err != nil {
		return nil, fmt.Errorf("%w: %w", web.ErrInvalid, err)
	}
	if !b.Exact && read.kind == "" { // the key may be a client's session
		read.details.ShownAs = b.Prefix + outbound.Masked
	}
	id := keyOf(appendText(appendText(appendText([]byte("binding"), b.Registry), read.record.Name), read.key))
	return &order{mirror: b.Registry, method: r.Method, target: "/" + b.Prefix + key, bound: read, id: id}, nil
}

// recordOfKey returns the name of the longest cached prefix that has a key of Consul, or "".
func recordOfKey(prefixes []string, key string) (name string) {
	for _, prefix := range prefixes {
		if strings.HasPrefix(key, prefix) && len(consulkv.Name(prefix)) > len(name) {
			name = consulkv.Name(prefix)
		}
	}
	return name
}

// lookUpBound returns the input for the read of a binding, without its response. That a name does not exist is an input too.
func (a *asker) lookUpBound(ctx context.Context, o *order, onlyCached bool) (*input, error) {
	q := registry.Query{Registry: o.bound.record.Registry, Name: o.bound.record.Name, Kind: o.bound.kind, MaxAge: -1, Timeout: a.setup.Timeout, Attrs: a.guest}
	if onlyCached {
		q.OnlyCached, q.Tentative, q.Aside, q.Timeout = true, true, a.trial, peekTimeout
	}
	got, err := a.setup.lookUpConfirmed(ctx, &q)
	absent := errors.Is(err, registry.ErrNotFound) && !got.Kind.Closed() // a prefix without keys has a record too
	if err != nil && !absent {
		age, known := a.setup.cache.LastAbsence(o.bound.record)
		refused := errors.Is(err, registry.ErrUnsynced)
		if mayStandIn := known && !refused && !o.bound.kind.Closed(); onlyCached || !mayStandIn {
			return nil, err
		}
		got, absent = registry.Answer{Hit: true, Stale: true, Age: age, Details: registry.DetailSIE | got.Details&registry.DetailUnsynced}, true
	}
	return a.boundInput(o, &got, absent), nil
}

func (a *asker) boundInput(o *order, got *registry.Answer, absent bool) *input {
	in := &input{order: o, record: got.Record, standing: standingOf(&head{}, got), unsynced: isUnsyncedCopy(got), counted: traffic.Request{Outcome: traffic.Local}}
	in.doubtful = got.Stale && !a.setup.allowsStale(o.mirror, o.bound.record.Name)
	if in.identity = keyOf(nil); !absent {
		in.identity = keyOf(binary.BigEndian.AppendUint64(nil, got.Record.Hash()))
	}
	return in
}

// confirmBound waits for the registry's word on a stale input, and returns the new input. It returns nil if
// the registry gives none, or has failed already.
func (a *asker) confirmBound(ctx context.Context, in *input) *input {
	if in.answer.Details&(registry.DetailSIE|registry.DetailUnsynced) != 0 {
		return nil
	}
	b := in.order.bound
	got, err := a.setup.cache.Lookup(ctx, &registry.Query{Registry: b.record.Registry, Name: b.record.Name, Kind: b.kind, Timeout: a.setup.Timeout, Attrs: a.guest})
	absent := errors.Is(err, registry.ErrNotFound) && !got.Kind.Closed()
	if err != nil && !absent {
		return nil
	}
	got.Stale = false
	return a.boundInput(in.order, &got, absent)
}

// lookUpConfirmed asks the registry first while the node is not synced, as a mirror asks its origin. A handler would
// not notice the stale mark of a token that was revoked meanwhile.
func (s *setup) lookUpConfirmed(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	if !q.OnlyCached && s.cache.MayLackInvalidations() {
		now := *q
		now.MaxAge = 0
		if got, err := s.cache.Lookup(ctx, &now); err == nil || errors.Is(err, registry.ErrNotFound) {
			got.Stale = false
			return got, err
		}
		s.cache.AwaitFirstSync(ctx)
	}
	got, err := s.cache.Lookup(ctx, q)
	// The cache marks no absence as stale for this reason, but one in a block list is a permission too.
	got.Stale = got.Stale || got.Details&registry.DetailUnsynced != 0
	return got, err
}

// readBound answers with the value, with 404 if there is none, or with 502 if the node cannot know.
func (k *call) readBound(ctx context.Context, o *order) (*input, error) {
	in, err := k.lookUpBound(ctx, o, k.trial)
	if k.isStaleCheck(in) && !k.trial {
		if in = k.confirmBound(ctx, in); in == nil {
			err = registry.ErrRegistryFailed
		}
	}
	k.countBound(o, in, err)
	var value []byte
	found := false
	if err == nil && in.record != nil {
		value, found, err = k.setup.valueIn(in.record, o.bound.key)
	}
	switch {
	case err != nil && k.trial:
		return nil, web.ErrNotTried
	case err != nil: // its text may have an address or a part of a value, and handlers pass such texts on
		in = &input{order: o, standing: standing{outcome: traffic.Error}, counted: traffic.Request{Outcome: traffic.Local}}
		in.respond(http.StatusBadGateway, []byte("the registry "+o.mirror+" gave no answer, and the node has nothing cached that it may use; `edgecache status` says why"))
	case found:
		in.respond(http.StatusOK, value)
	default:
		in.respond(http.StatusNotFound, nil)
	}
	return in, nil
}

func (in *input) respond(status int, body []byte) {
	in.Response = web.Response{Status: status, Header: http.Header{}, Body: web.BodyOf(body, false), Staleness: in}
}

// valueIn returns a key of Consul, the healthy instances of a service as JSON, or else the record's document.
func (s *setup) valueIn(rec *registry.Record, key string) (value []byte, found bool, err error) {
	switch rec.Kind {
	case registry.KindKeys:
		all, parsed := rec.Derived(&s.snapshots).(consulkv.Snapshot)
		if !parsed {
			if all, err = consulkv.Parse(rec.Document); err != nil {
				return nil, false, err
			}
			rec.Derive(&s.snapshots, all)
		}
		for _, entry := range all.Only(key) {
			value, err = entry.Value()
			return value, true, err
		}
		return nil, false, nil
	case registry.KindService:
		return healthyInstances(rec), true, nil
	}
	return rec.Document, true, nil
}

func healthyInstances(rec *registry.Record) []byte {
	var healthy registry.Selection
	registry.DefaultSelect.Apply(rec, &healthy)
	healthy.Expand(rec)
	list := []byte("[")
	for i, at := range healthy.Picks {
		if i > 0 {
			list = append(list, ',')
		}
		list = registry.AppendInstance(list, &rec.Instances[at], 0)
	}
	return append(list, ']')
}
