package core

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A Mark says which records of an epoch a node has.
type Mark struct {
	registry.EpochID
	Has  protocol.Ranges
	Hard uint64 // no record above this sequence is hard
}

// Marks say which records a node has.
//
// Each start of a member begins an epoch. So that marks do not grow with that, the
// oldest epochs are folded into a sum of hashes. The sum does not tell which records
// it stands for, but a parent can check its guess against it.
type Marks struct {
	// Scope stands for the rights by which the records were filtered. It is 0 on a
	// leaf that has never had a parent.
	Scope      uint64
	Folded     uint64
	FoldedHard bool   // a folded record may be hard
	List       []Mark // the epoch that changed longest ago is first
}

// WholeScope is the scope of members, and of leaves that may read everything.
const WholeScope = 1

// narrowed returns the scope of a leaf whose token has these rules.
func narrowed(parent uint64, rules string) uint64 {
	if rules == "" {
		return parent
	}
	h := sha256.Sum256(append(binary.BigEndian.AppendUint64(nil, parent), rules...))
	return binary.BigEndian.Uint64(h[:]) | 2
}

// A set has records of several epochs. No epoch in it is empty.
type set map[registry.EpochID]protocol.Ranges

func setOf(list []Mark) set {
	s := set{}
	for _, m := range list {
		if len(m.Has) > 0 {
			s[m.EpochID] = m.Has
		}
	}
	return s
}

func (s set) contains(id protocol.RecordID) bool { return s[id.EpochID].Contains(id.Seq) }

func (s set) remove(id protocol.RecordID) {
	if !s.contains(id) {
		return
	}
	if s[id.EpochID] = without(s[id.EpochID], id.Seq); len(s[id.EpochID]) == 0 {
		delete(s, id.EpochID)
	}
}

func without(r protocol.Ranges, seq uint64) protocol.Ranges {
	return r.Minus(protocol.Ranges{{From: seq, To: seq}})
}
