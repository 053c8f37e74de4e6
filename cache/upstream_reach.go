package cache

import (
	"cmp"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// This file acts on what the breaker and the prober have found out.

// reaches reports whether this node can work for others.
func (u *upstream) reaches() bool { return u.unreached() == "" }

// unreached returns why this node does not reach the registry, or "".
func (u *upstream) unreached() string {
	if why := u.lost.Load(); why != nil {
		return *why
	}
	if s := u.breaker.Status(); s.Down() {
		return cmp.Or(clipped(strings.TrimPrefix(s.LastError, "registry "+u.Name+": ")), errBreakerOpen.Error())
	}
	return ""
}

// noteState acts on the news that a registry is down or up.
func (ws *watches) noteState(u *upstream) {
	s := u.breaker.Status()
	down := s.Silent()
	if down || u.lost.Load() != nil {
		ws.doubtList(u)
	}
	switch {
	case u.prober.loggedDown.Swap(down) == down:
	case down:
		ws.opts.Logger.Warn("registry down", "registry", u.Name, "err", s.LastError)
		if u.watchesUnseen() { // a watch that is not synced confirms nothing, and keeps its back-off
			ws.endWatches(u, func(w *watch) bool { return w.synced.Load() > 0 })
		}
	default:
		ws.opts.Logger.Info("registry up", "registry", u.Name)
	}
}

// loseRegistry has the other nodes take this one's work.
func (ws *watches) loseRegistry(u *upstream, why string) {
	if !u.lost.CompareAndSwap(nil, &why) {
		return
	}
	ws.opts.Logger.Warn("registry lost: other nodes take over if they reach it", "registry", u.Name, "err", why)
	ws.endWatches(u, func(*watch) bool { return true })
}

const hangsReason = "it does not answer"

// noteStillLost makes the failure of a probe the reason why the registry is lost,
// if it is. The cause may change during an outage.
func (u *upstream) noteStillLost(err *registry.UpstreamError) {
	was := u.lost.Load()
	if was == nil || err == nil || err.Harmless || err.NameOnly {
		return
	}
	why := clipped(err.Err.Error())
	if err.Timeout {
		why = hangsReason
	}
	u.lost.CompareAndSwap(was, &why)
}

// watchesUnseen reports whether this node relies on a watch that would not notice
// soon that the registry hangs. One that polls does, as soon as it matters.
func (u *upstream) watchesUnseen() bool {
	if p, ok := u.Source.(interface{ Polls() bool }); ok && p.Polls() {
		return false
	}
	return !u.can.Local && u.watchCount() > 0
}

// endWatches ends watches that may hang without knowing it. Those that are still
// needed begin anew.
func (ws *watches) endWatches(u *upstream, hangs func(*watch) bool) {
	u.mu.Lock()
	var running []*watch
	for _, w := range u.watches {
		if hangs(w) {
			running = append(running, w)
		}
	}
	u.mu.Unlock()
	for _, w := range running {
		ws.endWatch(w)
	}
	ws.wakeSettler()
}
