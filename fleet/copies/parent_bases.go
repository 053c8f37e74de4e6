package copies

import (
	"hash/maphash"
	"runtime"
	"sync"
	"weak"

	"github.com/edgecache/edgecache/registry"
)

const (
	// mostBaseBytes bounds the bases of all leaves. Most are records that the cache holds anyway.
	mostBaseBytes = 64 << 20
	mostHoldings  = 2048
)

// bases are the records that leaves were last sent, each once. Beyond the limits, random ones are
// forgotten, and their next change crosses the link whole.
type bases struct {
	seed   maphash.Seed
	coders chan struct{} // has a value for each difference that is being computed, which takes megabytes

	mu    sync.Mutex // protects the fields below, all holdings, and the fields of a base that say so
	byID  map[baseID]*base
	bytes int
}

type baseID struct {
	key  registry.Key
	hash uint64
}

type base struct {
	// bases.mu protects these.
	rec        *registry.Record // nil: it is forgotten
	holders    int
	last       step
	difference func() []byte // that of last, computed once for all leaves
}

// A step leads from a base, or from nothing, to a record.
type step struct {
	from *registry.Record
	to   weak.Pointer[registry.Record]
}

// holdings are the bases of one leaf.
type holdings struct {
	byKey map[uint64]*base // by a hash of the key; a nil value: the leaf has said that it lacks the base
	ended bool
}

func newBases() *bases {
	return &bases{seed: maphash.MakeSeed(), coders: make(chan struct{}, max(runtime.GOMAXPROCS(0), 2)), byID: map[baseID]*base{}}
}

// chargeOf counts a base twice, since its difference may be as long.
func chargeOf(rec *registry.Record) int { return 2 * rec.Size() }

// note says which record of a key a leaf has. rec may be nil.
func (b *bases) note(h *holdings, key registry.Key, rec *registry.Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	at := maphash.Comparable(b.seed, key)
	if !isBase(rec) || h.ended {
		b.releaseLocked(h, at)
		return
	}
	id := baseID{rec.Key, rec.Hash()}
	held := b.byID[id]
	if held == nil {
		b.makeRoomLocked(chargeOf(rec))
		held = &base{rec: rec}
		b.byID[id], b.bytes = held, b.bytes+chargeOf(rec)
	}
	held.holders++
	b.setLocked(h, at, held)
}

// lacks notes that a leaf could not use a difference. Until it asks, it is pushed no record of the key.
func (b *bases) lacks(h *holdings, key registry.Key) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.setLocked(h, maphash.Comparable(b.seed, key), nil)
}

func (b *bases) isLacked(h *holdings, key registry.Key) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	held, known := h.byKey[maphash.Comparable(b.seed, key)]
	return known && held == nil
}

// difference returns the one from what a leaf has to a record, or nil. With alone, it returns one
// that needs no base, for the record that was just noted.
func (b *bases) difference(h *holdings, rec *registry.Record, alone bool) []byte {
	b.mu.Lock()
	held := h.byKey[maphash.Comparable(b.seed, rec.Key)]
	if held == nil || held.rec == nil || held.rec.Key != rec.Key {
		b.mu.Unlock()
		return nil
	}
	s := step{held.rec, weak.Make(rec)}
	if alone {
		s.from = nil
	}
	if held.last != s {
		held.last, held.difference = s, sync.OnceValue(func() []byte {
			b.coders <- struct{}{}
			defer func() { <-b.coders }()
			return differ(s.from, rec)
		})
	}
	difference := held.difference
	b.mu.Unlock()
	return difference()
}

// end releases the bases of a leaf that is gone.
func (b *bases) end(h *holdings) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for at := range h.byKey {
		b.releaseLocked(h, at)
	}
	h.ended = true
}

func (b *bases) setLocked(h *holdings, at uint64, held *base) {
	b.releaseLocked(h, at)
	for other := range h.byKey {
		if len(h.byKey) < mostHoldings {
			break
		}
		b.releaseLocked(h, other)
	}
	if h.byKey == nil {
		h.byKey = map[uint64]*base{}
	}
	h.byKey[at] = held
}

func (b *bases) releaseLocked(h *holdings, at uint64) {
	held := h.byKey[at]
	if delete(h.byKey, at); held == nil {
		return
	}
	if held.holders--; held.holders == 0 && held.rec != nil {
		b.forgetLocked(held)
	}
}

func (b *bases) makeRoomLocked(bytes int) {
	for _, held := range b.byID {
		if b.bytes+bytes <= mostBaseBytes {
			return
		}
		b.forgetLocked(held)
	}
}

func (b *bases) forgetLocked(held *base) {
	delete(b.byID, baseID{held.rec.Key, held.rec.Hash()})
	b.bytes -= chargeOf(held.rec)
	*held = base{holders: held.holders}
}
