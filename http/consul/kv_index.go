package consul

import (
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/http/internal/blocking"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/registry"
)

// A keyView has the keys of one answer.
type keyView struct {
	entries  consulkv.Snapshot
	whole    bool // they are a list of all that the record has
	from     *registry.Answer
	hash     uint64 // changes when one of the keys is written or deleted
	modified uint64 // Consul's index of the last write to one of them
	snapshot uint64 // Consul's index of the last change in the whole record
}

func newKeyView(entries consulkv.Snapshot, from *registry.Answer) keyView {
	v := keyView{entries: entries, from: from, snapshot: from.Record.Revision.Order}
	if v.snapshot >= leastOwnIndex { // the registry is another node
		v.snapshot = (v.snapshot - leastOwnIndex) >> listBits
	}
	for i := range entries {
		v.hash = (v.hash ^ xxhash.Sum64String(entries[i].Key) ^ entries[i].ModifyIndex) * 0x9e3779b97f4a7c15
		v.hash ^= v.hash >> 32
		v.modified = max(v.modified, entries[i].ModifyIndex)
	}
	return v
}

// listBits are the bits of a list's index that come from its keys, see [keyView.mark].
// Above them is Consul's index of the record. That alone would move with keys
// outside of the list, and the last write to the list does not move with a deletion.
// The index keeps the 14 digits of LuaJIT until Consul has had 900 million changes.
const (
	listBits = 16
	listMask = 1<<listBits - 1
)

// mark returns the low bits of a list's index. A list without a newer write than the client knows of can
// differ from the client's only by deletions, which the number of its keys shows. The hash is for a
// Consul that was restored, and for a node that is behind.
func (v *keyView) mark() uint64 {
	return uint64(uint8(len(v.entries)))<<8 | uint64(uint8(v.hash))
}

// knows reports whether the client's index is that of the same list, from any node.
func (q *keyQuery) knows(v *keyView) bool {
	return q.index >= leastOwnIndex && q.index&listMask == v.mark() && v.modified <= (q.index-leastOwnIndex)>>listBits
}

// keyIndex returns the index that the client gets. For a single key it is Consul's
// own, which clients also use for cas. A client keeps its index for as long as a list
// stays the same, because Spring reloads an application at each new one.
func (q *keyQuery) keyIndex(v *keyView) uint64 {
	switch {
	case !q.lists() && len(v.entries) > 0:
		return v.modified
	case !q.lists():
		return v.snapshot
	case q.knows(v):
		return q.index
	}
	return leastOwnIndex + v.snapshot<<listBits + v.mark()
}

// isAheadOf reports whether the client may have newer keys than the view. Consul's indexes cannot be
// compared with those that nodes give to lists, and each node may have another one for an absence.
func (q *keyQuery) isAheadOf(v *keyView) bool {
	sameScale := q.lists() == (q.index >= leastOwnIndex)
	return sameScale && blocking.Behind(v.from, q.keyIndex(v), q.index, !q.lists() && len(v.entries) == 0)
}

// keyPatience returns how long the client may wait for a change of the view.
func (q *keyQuery) keyPatience(v *keyView) time.Duration {
	switch own, index := q.index >= leastOwnIndex, q.keyIndex(v); {
	case q.index == 0:
	case q.index == index, q.isAheadOf(v), q.lists() && !own && q.index >= v.snapshot:
		return q.wait
	case q.index > index && !own && len(v.entries) == 0: // each node may have another index for an absence
		return q.wait
	case q.index > index:
		return min(q.wait, foreignWait)
	}
	return 0
}
