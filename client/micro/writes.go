package micro

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// lag is how much later than a write the registry must have confirmed an answer,
	// for the answer to count instead of the write. The report of an earlier change
	// may still be on its way when the write returns.
	lag = time.Second
	// settleAfter is the age of an unsettled write at which the registry is asked for
	// such an answer, and settleFor how long a lookup waits for it.
	settleAfter = 2 * lag
	settleFor   = 50 * time.Millisecond
	// mostWrites bounds the writes that are remembered. Only a lookup settles a write,
	// and most programs never look up what they register.
	mostWrites = 10_000
)

// A write is the last Register or Deregister of one node.
type write struct {
	entry
	gone      bool
	at        time.Time
	contested bool          // it undoes an unsettled write, so an answer that agrees may be from before both
	asked     time.Duration // its age when a newer answer was last asked for
}

// writes are the program's own writes that answers of the nodes may still lack.
type writes struct {
	mu     sync.RWMutex                 // protects the fields below, and the writes
	byName map[string]map[string]*write // by the name of the service, and the id of the node
	count  int
}

func (ws *writes) note(entries []entry, gone bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.byName == nil {
		ws.byName = map[string]map[string]*write{}
	}
	for _, e := range entries {
		w := &write{entry: e, gone: gone, at: time.Now()}
		if ws.byName[e.service.Name] == nil {
			ws.byName[e.service.Name] = map[string]*write{}
		}
		if last := ws.byName[e.service.Name][e.node.Id]; last != nil {
			w.contested = last.contested || last.gone != gone || last.sum != e.sum
		} else {
			ws.count++
		}
		ws.byName[e.service.Name][e.node.Id] = w
	}
	if ws.count > mostWrites {
		ws.dropOlderHalfLocked()
	}
}

func (ws *writes) dropOlderHalfLocked() {
	var all []*write
	for _, byID := range ws.byName {
		all = slices.AppendSeq(all, maps.Values(byID))
	}
	slices.SortFunc(all, func(a, b *write) int { return a.at.Compare(b.at) })
	for _, w := range all[:len(all)-mostWrites/2] {
		ws.dropLocked(w)
	}
}

func (ws *writes) dropLocked(w *write) {
	byID := ws.byName[w.service.Name]
	if delete(byID, w.node.Id); len(byID) == 0 {
		delete(ws.byName, w.service.Name)
	}
	ws.count--
}

func (ws *writes) has(name string) bool {
	ws.mu.RLock()
	defer ws.mu.RUnlock()
	return ws.byName[name] != nil
}

func (ws *writes) names() []string {
	ws.mu.RLock()
	defer ws.mu.RUnlock()
	return slices.Collect(maps.Keys(ws.byName))
}

// overdue reports that a newer answer should settle a write, and again whenever its age
// has doubled. If somebody else has undone the write, no further change would be reported.
func (ws *writes) overdue(name string) (due bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.byName[name] {
		if age := time.Since(w.at); age > max(settleAfter, 2*w.asked) {
			w.asked, due = age, true
		}
	}
	return due
}

// apply returns an answer with the writes that it may lack, and whether there are any.
// It forgets the other writes of the name. The registry has confirmed the answer no
// earlier than the given time.
func (ws *writes) apply(s *snapshot, confirmed time.Time) (_ *snapshot, pending bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	byID := ws.byName[s.name]
	sums := make(map[string]uint64, len(s.entries))
	for _, e := range s.entries {
		sums[e.node.Id] = e.sum
	}
	var own []entry
	for id, w := range byID {
		sum, there := sums[id]
		agrees := w.gone && !there || !w.gone && sum == w.sum
		if agrees && !w.contested || confirmed.Sub(w.at) > lag {
			ws.dropLocked(w)
		} else if !w.gone {
			own = append(own, w.entry)
		}
	}
	if len(byID) == 0 {
		return s, false
	}
	entries := append(own, slices.DeleteFunc(slices.Clone(s.entries), func(e entry) bool { return byID[e.node.Id] != nil })...)
	slices.SortStableFunc(entries, func(a, b entry) int { return strings.Compare(a.node.Id, b.node.Id) }) // as in etcd
	with := newSnapshot(entries, s.size)
	with.name = s.name
	return with, true
}
