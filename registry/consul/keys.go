package consul

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// Keys is the source of the prefixes in Options.KV. Each prefix is one record, whose
// name is the prefix with three dots after it. It is safe for concurrent use.
type Keys struct{ s *Source }

var _ registry.Watcher = (*Keys)(nil)

// NewKeys is like [New]. It ignores the options that select and map services.
func NewKeys(o Options) (*Keys, error) {
	s, err := New(o.OfKeys())
	if err != nil {
		return nil, err
	}
	s.ofKeys = true
	return &Keys{s}, nil
}

// Can returns what the source can do.
func (k *Keys) Can() registry.Capabilities { return registry.Capabilities{Watch: true, Ordered: true} }

// Identity is like [Source.Identity]. It does not depend on the prefixes.
func (k *Keys) Identity() string { return k.s.identity }

// Close is like [Source.Close].
func (k *Keys) Close() error { return k.s.Close() }

// Lookup returns the record of a prefix. A prefix without keys has a record too.
func (k *Keys) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	r := keysRead(name)
	if have != nil {
		r.known = have.Revision
		k.s.adopt(r.known)
	}
	a, err := k.ask(ctx, r)
	if err != nil {
		return nil, err
	}
	if have != nil && a.rev == r.known {
		return nil, registry.ErrNotModified
	}
	return k.record(ctx, r, a)
}

// Watch follows one prefix with a blocking query.
func (k *Keys) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	if len(names) != 1 {
		return k.s.upstream(fmt.Errorf("watch of %d prefixes: one expected", len(names)))
	}
	k.s.adopt(from)
	k.s.want(1)
	defer k.s.want(-1)
	t, limit, r := watch.New(names, emit), newLimit(), keysRead(names[0])
	r.known, r.watch = from, true
	for {
		if err := limit.Wait(ctx); err != nil {
			return err
		}
		err := k.round(ctx, &r, t)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case nameOnly(err):
			t.Unreadable(r.name, err)
			t.End(ctx)
			r.block = false
			if err := retry.Sleep(ctx, min(pauseAfter(err), k.s.options.Wait)); err != nil {
				return err
			}
		case err != nil:
			return err
		}
	}
}

// pauseAfter returns how long a watch rests whose prefix cannot be read. Rights may
// return at any time, and a refusal costs Consul little.
func pauseAfter(err error) time.Duration {
	if up, ok := errors.AsType[*registry.UpstreamError](err); ok && up.Status == http.StatusForbidden {
		return time.Second
	}
	return recheck
}

// round reports one answer, and makes r the query that waits for the next.
func (k *Keys) round(ctx context.Context, r *read, t *watch.Tracker) error {
	a, err := k.ask(ctx, *r)
	if err != nil {
		return err
	}
	if t.Needs(r.name, a.rev) {
		rec, err := k.record(ctx, *r, a)
		if err != nil {
			return err
		}
		t.Put(r.name, rec)
	}
	t.End(ctx)
	// Only the end of a query shows that Consul was restored or that the token has
	// other rights, so it is short, unless its answer is long.
	r.known, r.block, r.wait = a.rev, true, recheck+time.Duration(len(a.body)/listBytes)*time.Second
	return nil
}

func keysRead(name string) read {
	return read{path: keyPath(consulkv.Prefix(name)), name: name, query: url.Values{"recurse": {""}}}
}

func keyPath(key string) string { return (&url.URL{Path: "/v1/kv/" + key}).EscapedPath() }

var errKeysHidden = errors.New(`the ACLs of Consul hide keys from the token: give it key_prefix with the policy "read" for the whole prefix, or name longer prefixes in kv`)

// ask returns an answer that Consul does not call incomplete.
func (k *Keys) ask(ctx context.Context, r read) (*answer, error) {
	a, err := k.s.ask(ctx, r)
	if err != nil {
		return nil, k.ofPrefix(r, err)
	}
	if a.filtered {
		return nil, k.unreadable(r, http.StatusForbidden, errKeysHidden)
	}
	registry.Attest(ctx, a.evidence)
	return a, nil
}

// probeName is that of no service, and of a key below each prefix for which nobody has a rule
// of its own.
const probeName = "edgecache-probe"

// record makes the record of an answer. Consul leaves out of a list what the token
// may not read, and says so only from 1.11 on and only to requests with a token. But
// it refuses the read of a single key, whether that exists or not.
func (k *Keys) record(ctx context.Context, r read, a *answer) (*registry.Record, error) {
	probe := read{path: keyPath(consulkv.Prefix(r.name) + probeName), name: r.name, watch: r.watch}
	if _, err := k.s.get(ctx, probe, modeStale); err != nil {
		return nil, k.ofPrefix(r, err)
	}
	var document bytes.Buffer // agents in development mode indent their answers
	if json.Compact(&document, a.body) != nil {
		return nil, k.s.unreadable(fmt.Errorf("prefix %q: JSON expected", consulkv.Prefix(r.name)))
	}
	if _, err := consulkv.Parse(document.Bytes()); err != nil {
		return nil, k.unreadable(r, http.StatusOK, err)
	}
	return &registry.Record{
		Key: registry.Key{Name: r.name}, Revision: a.rev, Wishes: registry.NoWishes,
		Document: bytes.Clone(document.Bytes()), MediaType: "application/json",
	}, nil
}

// ofPrefix keeps a failure that concerns one prefix from counting against the others.
func (k *Keys) ofPrefix(r read, err error) error {
	switch up, ok := errors.AsType[*registry.UpstreamError](err); {
	case !ok:
	case up.Status == http.StatusForbidden:
		return k.unreadable(r, up.Status, fmt.Errorf(`%w; the token needs key_prefix with the policy "read" for the whole prefix, or "list" if Consul has acl.enable_key_list_policy`, up.Err))
	case fault.CauseOf(up) == fault.TooLarge:
		return k.unreadable(r, http.StatusRequestEntityTooLarge, fmt.Errorf("%w; name longer prefixes in kv", up.Err))
	}
	return err
}

func (k *Keys) unreadable(r read, status int, err error) error {
	return &registry.UpstreamError{Registry: k.s.options.Name, Status: status, NameOnly: true, Err: fmt.Errorf("prefix %q: %w", consulkv.Prefix(r.name), err)}
}
