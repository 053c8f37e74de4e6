package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/duty"
)

const (
	// settleEvery is the pause between two rounds in a cluster. A single node
	// makes rounds only while something is unsettled, or a probe may be due.
	settleEvery = 500 * time.Millisecond
	// settlePause is how long a round waits after a change, so that many share it.
	settlePause = 20 * time.Millisecond
	// mostRequested bounds the names in one request to an owner.
	mostRequested = 1024
)

// wakeSettler has the next round made soon.
func (ws *watches) wakeSettler() {
	select {
	case ws.unsettled <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// settle keeps watches, promises and shortened freshness in step with what this
// node and the others can do, until the cache closes.
func (ws *watches) settle() {
	timer := time.NewTimer(settleEvery)
	defer timer.Stop()
	for {
		select {
		case <-ws.ctx.Done():
			return
		case <-timer.C:
		case <-ws.unsettled:
			if retry.Sleep(ws.ctx, settlePause) != nil {
				return
			}
		}
		if again := ws.round(); ws.opts.Cluster != nil {
			timer.Reset(settleEvery)
		} else if again < forever {
			timer.Reset(again)
		} else {
			timer.Stop()
		}
	}
}

// round looks at all registries once, and returns how soon time alone may change
// something.
func (ws *watches) round() (again time.Duration) {
	now, table, us := max(ws.now(), 1), ws.peers.table(), ws.ups.Load()
	whole, soon := ws.judgeFeeds(us, now)
	again = forever
	for _, u := range us.all {
		if u.merges() {
			continue
		}
		g := table.Registry(u.Name)
		ws.noteState(u)
		again = min(again, ws.probeIfDue(u, g.Shared(), now))
		p, open := ws.planFor(u, g, now)
		soon = soon || open
		ws.carryOut(u, &p)
		for _, name := range p.shorten {
			if name == allNames {
				whole[u.Name] = true
			} else {
				ws.shortenName(u, name)
			}
		}
		ws.noteFallback(u)
	}
	if len(whole) > 0 {
		ws.spawn(func() { ws.shortenAll(whole, forever) })
	}
	ws.peers.announceRegistries()
	if soon {
		return settleEvery
	}
	return again
}

// planFor settles the open needs of a registry, and reports whether any are left.
func (ws *watches) planFor(u *upstream, g *duty.Group, now time.Duration) (p plan, open bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.needs.noteAble(g) {
		u.movedAt.Store(int64(now))
	}
	// A watch that is not synced fails while the registry is not reached, and no event
	// tells when that ends. Nor does a cluster without duties tell when its owners change.
	reaches := u.reaches()
	if reaches && u.needs.cutOff || ws.opts.Cluster != nil && ws.peers.duties == nil {
		for name := range u.needs.byName {
			u.needs.reopen(name)
		}
	}
	for name := range u.needs.open {
		if ws.settleLocked(u, g, name, now, &p) {
			delete(u.needs.open, name)
		}
	}
	u.needs.cutOff = !reaches || !u.reaches()
	if len(u.needs.open) == 0 {
		u.needs.open = nil // a map keeps its size, and so the cost of a look at it
	}
	return p, u.needs.open != nil
}

func (ws *watches) carryOut(u *upstream, p *plan) {
	for _, w := range p.end {
		ws.endWatch(w)
	}
	for _, name := range p.start {
		ws.startWatch(u, name)
	}
	for member, names := range p.ask {
		for part := range slices.Chunk(names, mostRequested) {
			ws.peers.duties.AskToWatch(member, duty.Request{Registry: u.Name, Fingerprint: u.fingerprint, Names: part})
		}
	}
}

// watchChanged is called when a watch has begun or ceased to work.
func (ws *watches) watchChanged(w *watch, works bool) {
	u := w.up
	u.mu.Lock()
	if n := u.needs.byName[w.name]; n != nil {
		if u.needs.reopen(w.name); !works {
			u.needs.revoke(n, ws.now())
		}
	}
	u.mu.Unlock()
	ws.mem.changes.Add(1)
	ws.wakeSettler()
}
