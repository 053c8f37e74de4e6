package registry

import (
	"cmp"
	"fmt"
)

// A NodeID names a member of the cluster. It is random, and stored in the data
// directory: a node with an empty disk is another member.
type NodeID uint64

// CheckpointOrigin is the origin of the records that stand for whole epochs, and belong to
// no node. A full journal must not delete them.
const CheckpointOrigin NodeID = 0xf01d

func (id NodeID) String() string { return fmt.Sprintf("%x", uint64(id)) }

// An EpochID names one run of a node. Each start of the process draws another
// epoch.
type EpochID struct {
	Origin NodeID
	Epoch  uint64
}

// Compare orders epochs so that those of one node stand together.
func (id EpochID) Compare(other EpochID) int {
	return cmp.Or(cmp.Compare(id.Origin, other.Origin), cmp.Compare(id.Epoch, other.Epoch))
}

// EpochID returns the epoch in which the invalidation was issued.
func (inv *Invalidation) EpochID() EpochID { return EpochID{NodeID(inv.Origin), inv.Epoch} }

// EpochID returns the epoch that the state describes.
func (s *EpochState) EpochID() EpochID { return EpochID{NodeID(s.Origin), s.Epoch} }
