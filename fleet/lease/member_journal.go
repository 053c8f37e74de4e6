package lease

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// mostRecord is far below what a frame may have.
const mostRecord = 2 << 20

// forLeaves returns a record as leaves get it. A fold or the change of a member tells them
// nothing, and an invalidation that is too long covers everything.
func forLeaves(r protocol.Record) protocol.Record {
	var inv *registry.Invalidation
	switch _, fold := r.Checkpoint(); {
	case r.Change != nil, fold:
		inv = bare(r, registry.ModeSoft)
	case len(r.Raw) > mostRecord:
		inv = bare(r, registry.ModeOf(r.Raw))
		inv.Selectors = []registry.Selector{{All: true}}
	default:
		return protocol.Record{ID: r.ID, Raw: bytes.Clone(r.Raw)} // Raw may be part of a long frame
	}
	return protocol.Record{ID: r.ID, Raw: registry.AppendInvalidation(nil, inv)}
}

// withoutForeign returns a record without the changes that another member has seen in a
// registry which only has the name of one here. With other credentials, it sees names that
// this member's leaves must not know.
func (m *Member) withoutForeign(r protocol.Record) protocol.Record {
	if uint64(r.ID.Origin) == m.journal.Node() {
		return r
	}
	inv := invalidationOf(r)
	told := m.cache.Tellable(inv)
	if len(told) == len(inv.Selectors) {
		return r
	}
	return mapped(r, inv, func(s registry.Selector) (registry.Selector, bool) { return s, slices.Contains(told, s) })
}

// withoutNames returns a record whose changes cover whole registries, if another member has
// seen them. A member that starts cannot tell yet whether they are foreign.
func withoutNames(r protocol.Record, inv *registry.Invalidation, self uint64) protocol.Record {
	if inv.Versions == nil || inv.Origin == self {
		return r
	}
	return mapped(r, inv, func(s registry.Selector) (registry.Selector, bool) {
		return registry.Selector{Key: registry.Key{Registry: s.Key.Registry}, All: s.Key.Registry == ""}, true
	})
}

type dated struct {
	protocol.Record
	at int64
}

// readJournal returns the newest records of a member's journal, oldest first, and marks for
// all the others.
func readJournal(j Journal, marks []protocol.Mark) (gone []core.Mark, kept []protocol.Record) {
	var all []dated
	for _, m := range marks {
		rest := core.Mark{EpochID: m.EpochID, Hard: m.Hard}
		var read protocol.Ranges
		for _, r := range readEpoch(j, m) {
			all = append(all, r)
			read.Add(r.ID.Seq, r.ID.Seq)
		}
		if rest.Has = m.Logged.Minus(read); rest.Has.Max() >= m.Start {
			rest.Hard = max(m.Hard, m.Newest)
		}
		gone = append(gone, rest)
	}
	slices.SortStableFunc(all, func(a, b dated) int { return cmp.Compare(a.at, b.at) })
	for _, r := range all {
		kept = append(kept, r.Record)
	}
	return gone, kept
}

// readEpoch returns as many of an epoch's last records as a log may keep. What cannot be
// read counts as gone.
func readEpoch(j Journal, m protocol.Mark) (list []dated) {
	last, most := m.Logged.Max(), uint64(parentLimits.Bytes/core.Cost(nil))
	if last < m.Start {
		return nil
	}
	size, at := 0, int64(0)
	_ = j.Range(uint64(m.Origin), m.Epoch, max(m.Start, last-min(last, most)), func(_ uint64, raw []byte) bool {
		r, err := protocol.ParseRecord(raw)
		if err != nil {
			return true
		}
		r = forLeaves(r)
		inv := invalidationOf(r)
		r, at = withoutNames(r, inv, j.Node()), max(at, inv.At)
		list, size = append(list, dated{r, at}), size+core.Cost(r.Raw)
		for ; size > parentLimits.Bytes; list = list[1:] {
			size -= core.Cost(list[0].Raw)
		}
		return true
	})
	return list
}
