package simulator

import (
	"maps"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A disk is what remains of a node when its process ends.
type disk struct {
	id      protocol.NodeID
	epoch   uint64 // used only by [BreakReuseEpoch]
	epochs  map[protocol.EpochID]*epochLog
	members []protocol.Member
}

// An epochLog is a journal's part of one epoch.
type epochLog struct {
	start, hard uint64
	records     map[uint64]protocol.Record
}

func newDisk(id protocol.NodeID) *disk {
	return &disk{id: id, epochs: map[protocol.EpochID]*epochLog{}}
}

func (d *disk) epochOf(id protocol.EpochID) *epochLog {
	k := d.epochs[id]
	if k == nil {
		k = &epochLog{start: 1, records: map[uint64]protocol.Record{}}
		d.epochs[id] = k
	}
	return k
}

func (d *disk) clone() *disk {
	c := &disk{id: d.id, epoch: d.epoch, epochs: map[protocol.EpochID]*epochLog{}, members: slices.Clone(d.members)}
	for id, k := range d.epochs {
		c.epochs[id] = &epochLog{k.start, k.hard, maps.Clone(k.records)}
	}
	return c
}

// marks returns the marks with which a core begins.
func (d *disk) marks() []protocol.Mark {
	var list []protocol.Mark
	for _, id := range slices.SortedFunc(maps.Keys(d.epochs), protocol.EpochID.Compare) {
		k := d.epochs[id]
		m := protocol.Mark{EpochID: id, Start: k.start, Hard: k.hard, Newest: k.hard}
		m.Logged.Add(1, k.start-1)
		for _, seq := range slices.Sorted(maps.Keys(k.records)) {
			m.Logged.Add(seq, seq)
			if isHard(k.records[seq]) {
				m.Newest = seq
			}
		}
		list = append(list, m)
	}
	return list
}

// put stores a record. If the journal is full, it truncates the oldest ones.
func (d *disk) put(r protocol.Record, most int) {
	k := d.epochOf(r.ID.EpochID)
	if r.ID.Seq < k.start {
		return
	}
	k.records[r.ID.Seq] = r
	for len(k.records) > most {
		k.drop(slices.Min(slices.Collect(maps.Keys(k.records))) + 1)
	}
}

// drop truncates the records below a sequence. If one of them was never there,
// it may have been hard.
func (k *epochLog) drop(below uint64) {
	if below <= k.start {
		return
	}
	holes := below - k.start
	for seq := range k.records {
		if seq < below {
			holes--
		}
	}
	k.skip(below)
	if holes > 0 {
		k.hard = below - 1
	}
}

// skip makes the records begin at a sequence.
func (k *epochLog) skip(to uint64) {
	for seq, r := range k.records {
		if seq < to {
			if isHard(r) {
				k.hard = max(k.hard, seq)
			}
			delete(k.records, seq)
		}
	}
	k.start = max(k.start, to)
}

// last returns the greatest sequence that is logged or truncated.
func (k *epochLog) last() uint64 {
	last := k.start - 1
	for seq := range k.records {
		last = max(last, seq)
	}
	return last
}

// has reports whether a record is logged or truncated.
func (d *disk) has(id protocol.RecordID) bool {
	k := d.epochs[id.EpochID]
	if k == nil {
		return false
	}
	_, ok := k.records[id.Seq]
	return ok || id.Seq < k.start
}
