package micro

import (
	"maps"
	"sync"
	"time"
)

const (
	// handedFor is how long a new watcher makes up for changes since a lookup.
	handedFor = 2 * time.Second
	// handedEvery is how often the lookups of one snapshot are noted.
	handedEvery = 100 * time.Millisecond
)

// watchers are the watchers of a registry, and what GetService has lately returned.
//
// The cache in go-micro's selector looks a service up first, and begins to watch up to
// 100 ms later. It would miss a change in between for a minute. So a new watcher of all
// services begins with what was last returned, and not with the present state.
type watchers struct {
	began time.Time // the origin of snapshot.handed and of swept

	mu     sync.Mutex // protects the fields below; comes before watcher.mu
	all    map[*watcher]bool
	handed map[string]*snapshot
	swept  time.Duration // when handed was last cleared of old snapshots
}

func (ws *watchers) add(w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.all == nil {
		ws.all = map[*watcher]bool{}
	}
	ws.all[w] = true
	ws.sweepLocked(time.Since(ws.began))
	for _, s := range ws.handed {
		w.saw(s)
	}
}

func (ws *watchers) remove(w *watcher) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.all, w)
}

// changed notes a change of a name, or with "" of any name.
func (ws *watchers) changed(name string) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for w := range ws.all {
		w.changed(name)
	}
}

// handOut notes that GetService returns a snapshot. Most calls take no lock.
func (ws *watchers) handOut(s *snapshot) {
	now := time.Since(ws.began)
	if last := time.Duration(s.handed.Load()); last != 0 && now-last < handedEvery {
		return
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.handed == nil {
		ws.handed = map[string]*snapshot{}
	}
	s.handed.Store(int64(now))
	if ws.handed[s.name] = s; now-ws.swept > handedFor {
		ws.sweepLocked(now)
	}
	for w := range ws.all {
		w.saw(s)
	}
}

func (ws *watchers) sweepLocked(now time.Duration) {
	ws.swept = now
	maps.DeleteFunc(ws.handed, func(_ string, s *snapshot) bool { return now-time.Duration(s.handed.Load()) > handedFor })
}
