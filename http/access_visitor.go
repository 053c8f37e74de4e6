package http

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/http/internal/readers"
	"github.com/edgecache/edgecache/registry"
)

// A visitor is a request that came through an [accessControl]. It implements access.Caller.
type visitor struct {
	*fixedAttrs
	server                 *Server
	way, credential, scope string
	access                 *auth.Snapshot  // the tokens by which it was judged
	entry                  *auth.Principal // nil: its token is not known
	writes                 string
	began                  time.Time
}

func (v *visitor) Limited() bool { return v.may != nil }

func (v *visitor) MayRead(key registry.Key) bool { return v.may.Allow(key.Registry, key.Name) }

func (v *visitor) reader() readers.Client {
	return readers.Client{Address: v.sender, Token: v.token, Way: v.way}
}

func (v *visitor) Lookup(ctx context.Context, kind registry.Kind, key registry.Key, sel registry.Select) (*registry.Result, error) {
	if err := registry.CheckName(key.Name); err != nil {
		return nil, problem.BadRequest("name", "%v", err)
	}
	s, out := v.server, &registry.Result{}
	q := registry.Query{Registry: key.Registry, Name: key.Name, Kind: kind, MaxAge: -1, Timeout: s.timeout, Select: sel}
	err := s.resolve(ctx, &q, v.rezoned(s), out)
	if out.Record != nil {
		key.Registry = out.Record.Key.Registry
	}
	s.readers.Note(v.reader(), key)
	return out, err
}

func (v *visitor) Names(ctx context.Context, q *registry.NamesQuery) (registry.NamesPage, error) {
	ctx, cancel := context.WithTimeout(ctx, v.server.timeout)
	defer cancel()
	admitted, err := v.server.reader.admittedNames(ctx, *q, v)
	return admitted.NamesPage, err
}

func (v *visitor) Admit(ctx context.Context, key registry.Key) error {
	ctx, cancel := context.WithTimeout(ctx, v.server.timeout)
	defer cancel()
	return v.server.reader.admitWrite(ctx, key, v)
}

func (v *visitor) Screening(in string) registry.Screening {
	return registry.ScreeningOf(v.server.filters(), in)
}

func (v *visitor) Rewrites(in string) bool {
	return slices.ContainsFunc(v.server.filters(), func(f registry.NamedFilter) bool {
		return f.Rewriter != nil && registry.MatchAny(f.Registries, in)
	})
}

func (v *visitor) Document(rec *registry.Record, version int) ([]byte, error) {
	document, _, _, err := v.server.reader.document(v, rec, version)
	return document, err
}

func (v *visitor) Follow(to registry.Subscribe, changed func(names []string)) (stop func()) {
	s := v.server
	filters, sub, forget := s.reader.filterSet.Load(), s.reader.subscribe(to, v), s.readers.Wait(v.reader(), to)
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for last := false; !last; {
			select {
			case <-sub.Wake():
			case <-filters.replaced:
			case <-stopped:
				last = true // what is pending is told, so that a caller can change over to other names without a gap
			}
			names, _, reset := sub.Take(nil)
			if reset || filters.outdated() {
				names, filters = to.Names, s.reader.filterSet.Load()
			}
			changed(names)
		}
	})
	return func() {
		close(stopped)
		running.Wait()
		sub.Close()
		forget()
	}
}

func (v *visitor) Hold() (allowed context.Context, release func(), err error) {
	p := v.server.data
	if p.enterWait() != nil {
		return nil, nil, problem.RateLimited.Because("as many clients wait for changes as http.limits.waiters allows")
	}
	g := p.hold(v.credential, v.scope, v.entry, v.access)
	return g.ctx, func() {
		g.release()
		p.leaveWait()
	}, nil
}

func (v *visitor) Replaced(keys []registry.Key) { v.invalidate(registry.ModeHard, keys) }

func (v *visitor) Doubted(keys []registry.Key) { v.invalidate(registry.ModeSoft, keys) }

func (v *visitor) invalidate(mode registry.Mode, keys []registry.Key) {
	var changed []registry.Selector
	for _, key := range keys {
		changed = append(changed, registry.Selector{Key: key})
	}
	_ = v.server.invalidateAll(mode, changed, "a write by "+v.sender.String(), &audit.Entry{}) // the write has happened all the same
}

func (v *visitor) Unfiltered(ctx context.Context, key registry.Key) (*registry.Record, error) {
	return v.lookUpAside(ctx, key, false)
}

func (v *visitor) Held(key registry.Key) *registry.Record {
	rec, _ := v.lookUpAside(v.server.base, key, true) // any error says that there is none to serve
	return rec
}

func (v *visitor) lookUpAside(ctx context.Context, key registry.Key, onlyCached bool) (*registry.Record, error) {
	if err := registry.CheckName(key.Name); err != nil {
		return nil, err
	}
	q := registry.Query{Registry: key.Registry, Name: key.Name, MaxAge: -1, Timeout: v.server.timeout, OnlyCached: onlyCached, Aside: true}
	a, err := v.server.reader.answerer.Engine.Lookup(ctx, &q)
	return a.Record, err
}

func (v *visitor) Audit(status int) {
	s := v.server
	if s.deps.Audit == nil || v.writes == "" {
		return
	}
	e := audit.Entry{What: "write", From: v.sender.String(), Via: v.way, Began: v.began, Request: harmless(v.writes), Status: status}
	if v.entry != nil {
		e.Who = v.entry.Name
	}
	if v.entry == nil || status == fasthttp.StatusForbidden {
		var ok bool
		if e.Detail, ok = s.refusals.allow(e.Who); !ok {
			return
		}
	}
	s.deps.Audit(e)
}
