package filter

import (
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/edgecache/edgecache/registry"
)

// A memo keeps some verdicts about a record. The guest has said that these
// depend only on the record and the attributes.
type memo struct {
	ways   [memoWays]atomic.Pointer[memoized]
	next   atomic.Uint32
	growth registry.Growth
}

const memoWays = 4

type memoized struct {
	key      key
	decision decision
}

func (m *memo) get(k key) *decision {
	if m.next.Load() == 0 {
		return nil
	}
	for i := range m.ways {
		if e := m.ways[i].Load(); e != nil && e.key == k {
			return &e.decision
		}
	}
	return nil
}

func (m *memo) put(k key, d decision) {
	d.picks, d.weights = slices.Clone(d.picks), append([]registry.Weighting(nil), d.weights...)
	next := &memoized{k, d}
	old := m.ways[m.next.Add(1)%memoWays].Swap(next)
	m.growth.Add(next.size() - old.size())
}

func (m *memoized) size() int {
	if m == nil {
		return 0
	}
	size := int(unsafe.Sizeof(*m)) + 4*cap(m.decision.picks) + int(unsafe.Sizeof(registry.Weighting{}))*cap(m.decision.weights)
	if m.decision.deny != nil {
		size += registry.SizeOf(m.decision.deny)
	}
	return size
}

// recent has the last requests about which an instance was asked, each as a
// number. A verdict is kept only when its request comes again, because many
// never do.
type recent [64]uint64

// again reports whether the request is one of them, and adds it.
func (r *recent) again(k key, e *entryFrame) bool {
	n := k[0] + e.version
	at := &r[k[1]%uint64(len(r))]
	if *at == n {
		return true
	}
	*at = n
	return false
}
