package generation

import (
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// maxHistory is how many applied invalidations a History remembers singly.
const maxHistory = 65536

// A History remembers the invalidations that this node has applied, and at
// which positions. With it the node finds the first one that a peer lacks.
type History struct {
	limit    int
	epochs   map[registry.EpochID]*epochHistory
	order    []registry.EpochID  // the epoch of each invalidation in the lists, oldest first
	reserved []registry.Position // positions of this node's own invalidations that have no id yet, in rising order

	// The epochs grow with each start of a member, and few of them change. So a peer
	// that lacked nothing of the others in this round is compared only in these.
	recent map[registry.EpochID]*epochHistory
	round  uint64 // rises when recent is emptied; never 0
}

const recentEpochs = 256

type epochHistory struct {
	list []application // in rising order of position
	gone uint64        // the greatest sequence that was applied and is no longer in list
}

// endsBefore reports whether all sequences that were applied are below seq.
func (e *epochHistory) endsBefore(seq uint64) bool {
	return e.gone < seq && (len(e.list) == 0 || e.list[len(e.list)-1].upto < seq)
}

// An application is one applied invalidation: its position, and the greatest
// sequence of its epoch that was applied up to there.
type application struct {
	position registry.Position
	upto     uint64
}

// NewHistory returns an empty history.
func NewHistory() *History {
	return &History{limit: maxHistory, epochs: map[registry.EpochID]*epochHistory{}, recent: map[registry.EpochID]*epochHistory{}, round: 1}
}

// epoch returns the history of an epoch, which the caller may change.
func (h *History) epoch(id registry.EpochID) *epochHistory {
	e := h.epochs[id]
	if e == nil {
		e = &epochHistory{}
		h.epochs[id] = e
	}
	if h.recent[id] == nil && len(h.recent) == recentEpochs {
		clear(h.recent)
		h.round++
	}
	h.recent[id] = e
	return e
}

// Restore notes which records of an epoch were applied before the restart.
func (h *History) Restore(s registry.EpochState) {
	e := h.epoch(s.EpochID())
	e.gone = max(e.gone, s.Last, s.Start-min(s.Start, 1))
}

// Drop forgets the epochs of which only records below Start were applied.
func (h *History) Drop(list []registry.EpochState) {
	for _, s := range list {
		id := s.EpochID()
		if e := h.epochs[id]; e != nil && e.endsBefore(s.Start) {
			delete(h.epochs, id)
			delete(h.recent, id)
		}
	}
	h.order = slices.DeleteFunc(h.order, func(id registry.EpochID) bool { return h.epochs[id] == nil })
}

// Reserve notes that an invalidation took a position, and will get its id later.
func (h *History) Reserve(position registry.Position) { h.reserved = append(h.reserved, position) }

// Release takes back the reserved positions for which unused returns true. No
// invalidation will get an id for them.
func (h *History) Release(unused func(registry.Position) bool) {
	h.reserved = slices.DeleteFunc(h.reserved, unused)
}

// Reserved returns the positions that wait for an id, in rising order.
func (h *History) Reserved() []registry.Position { return slices.Clone(h.reserved) }

// SetID notes the id of the invalidation for which a position was reserved.
func (h *History) SetID(position registry.Position, inv *registry.Invalidation) {
	if i, ok := slices.BinarySearch(h.reserved, position); ok {
		h.reserved = slices.Delete(h.reserved, i, i+1)
	}
	h.Add(position, inv)
}

// Add remembers an invalidation that was applied at a position.
func (h *History) Add(position registry.Position, inv *registry.Invalidation) {
	id := inv.EpochID()
	e := h.epoch(id)
	at := len(e.list)
	for at > 0 && e.list[at-1].position > position {
		at--
	}
	upto := inv.Seq
	if at > 0 {
		upto = max(upto, e.list[at-1].upto)
	}
	e.list = slices.Insert(e.list, at, application{position, upto})
	for i := at + 1; i < len(e.list); i++ {
		e.list[i].upto = max(e.list[i].upto, upto)
	}
	if h.order = append(h.order, id); len(h.order) > h.limit {
		oldest := h.epochs[h.order[0]]
		h.order = h.order[1:]
		oldest.gone = max(oldest.gone, oldest.list[0].upto)
		oldest.list = oldest.list[1:]
	}
}

// FirstMissing returns the position of the first invalidation that this node has
// applied and a peer lacks. For each epoch, upto returns the sequence up to
// which the peer has everything. If the peer lacks nothing, first is above all
// positions. ok is false if the history no longer reaches back far enough.
//
// The caller keeps *checked for each peer, and begins with 0. It is the round in
// which the peer last lacked nothing but recent epochs.
func (h *History) FirstMissing(checked *uint64, upto func(origin, epoch uint64) uint64) (first registry.Position, ok bool) {
	first = 1<<64 - 1
	if len(h.reserved) > 0 {
		first = h.reserved[0]
	}
	epochs, onlyRecent := h.epochs, true
	if *checked == h.round {
		epochs = h.recent
	}
	for id, e := range epochs {
		has := upto(uint64(id.Origin), id.Epoch)
		if has < e.gone {
			return 0, false
		}
		at, _ := slices.BinarySearchFunc(e.list, has, func(a application, has uint64) int {
			if a.upto > has {
				return 1
			}
			return -1
		})
		if at < len(e.list) {
			first = min(first, e.list[at].position)
			onlyRecent = onlyRecent && h.recent[id] != nil
		}
	}
	if onlyRecent {
		*checked = h.round
	}
	return first, true
}
