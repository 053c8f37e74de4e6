package cache

import (
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// Package health decides when a source is probed, and what the result means. This file makes the calls.

// watching returns what this node and the members in g, which may be nil, do for the registry.
func (u *upstream) watching(g *duty.Group) health.Watching {
	runs := u.watchCount() > 0
	w := health.Watching{Watched: u.watched(), Unseen: runs && !u.polls() && !u.can.Local,
		Shared: g.Shared(), PeerHangs: hangsForPeer(g), ExcludesAnyName: u.excludes(health.AnyName)}
	w.PeerReaches = g != nil && slices.ContainsFunc(g.All, func(peer duty.Worker) bool { return !peer.Self && peer.Reaches })
	if s, ok := u.Source.(interface{ Pause() time.Duration }); ok && runs && !u.declinesWatch() {
		w.Polls, w.Pause = true, s.Pause()
	}
	return w
}

// probe asks the registry, and reports the result.
func (ws *watches) probe(u *upstream, p health.Probe) {
	if p.Invent {
		p.Name = u.inventedName()
	}
	r := reply{asked: ws.now()}
	switch {
	case p.Kind == health.Check:
		r = ws.check(u, p.Name)
	case p.Name != "" && u.health.Status(r.asked).Lost && ws.peers.ownerReaches(u, p.Name):
		r = ws.check(u, p.Name) // lookups would share a fetch and wait for it, although the owner has the answer
	case p.Name != "":
		out, _, _ := ws.fills.fetchNow(u.ctx, u, p.Name, wanted{direct: true, seen: mustFetch}, r.asked+u.fillBudget())
		r.err = out.err
	case u.can.List: // otherwise only a watch has failed, and it tries again by itself
		r.err = ws.lists.askList(u, listCall{}).err
	}
	u.observe(ws.now(), health.Probed{Probe: p, Asked: r.asked, Err: r.err})
}

// inventedName returns a name that the source does not exclude, so that a check of it makes a call.
func (u *upstream) inventedName() string {
	if s, ok := u.Source.(interface{ NameEndingIn(word string) string }); ok && u.excludes(health.AnyName) {
		return s.NameEndingIn(health.AnyName)
	}
	return health.AnyName
}

// check looks a name up. The answer is not stored.
func (ws *watches) check(u *upstream, name string) reply {
	f := &flight{up: u, key: registry.Key{Registry: u.Name, Name: name}}
	f.until.Store(int64(ws.now() + u.fillBudget()))
	ws.order.Lock()
	if ws.retiredLocked(u) {
		ws.order.Unlock()
		return reply{err: &registry.UpstreamError{Err: errClosed, Harmless: true}}
	}
	have := ws.fills.holdingLocked(f).have
	u.calls.Add(1)
	ws.order.Unlock()
	defer u.calls.Done()
	ctx := u.ctx
	if !u.polled { // its last poll will do until the next one is overdue
		ctx = registry.ReadThrough(ctx)
	}
	r := ws.fills.askOnce(ctx, f, have)
	if strings.HasSuffix(name, health.AnyName) || r.err == nil && !ws.peers.owns(u, name) { // a name that fails concerns the clients of this node too
		u.flaws.forget(name)
	}
	return r
}
