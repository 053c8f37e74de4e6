package simulator

import "github.com/edgecache/edgecache/gossip/protocol"

// Nodes fold as soon as they can, and keep few checkpoints, so that a short run has disks
// that are older than all checkpoints.
const (
	checkpointAt    = 1
	keptCheckpoints = 3
)

// checkpoints returns the checkpoints in a journal.
func (d *disk) checkpoints() (list []protocol.Record) {
	for _, k := range d.epochs {
		if _, ok := k.records[1].Checkpoint(); ok {
			list = append(list, k.records[1])
		}
	}
	return list
}

// noteCheckpoint notes which records a checkpoint stands for, also through older checkpoints.
func (s *sim) noteCheckpoint(r protocol.Record) {
	f, ok := r.Checkpoint()
	if !ok || s.folded[r.ID.EpochID] != nil {
		return
	}
	s.trace("checkpoint %s: %+v", r.ID, f)
	s.result.Faults["folded"]++
	all := map[protocol.EpochID]uint64{}
	for _, a := range f.Epochs {
		all[a.EpochID] = max(all[a.EpochID], a.Upto)
		for id, upto := range s.folded[a.EpochID] {
			all[id] = max(all[id], upto)
		}
	}
	s.written[r.ID], s.folded[r.ID.EpochID] = r.Raw, all
}

// applyCheckpoint applies a checkpoint. The node must have all that the checkpoint stands for.
func (n *node) applyCheckpoint(r protocol.Record) {
	for id, upto := range n.s.folded[r.ID.EpochID] {
		if last := (protocol.RecordID{EpochID: id, Seq: upto}); !n.has(last) {
			n.s.violated("%s logs the checkpoint %s without all that it stands for", n.name, r.ID)
			return
		}
	}
}

// noteReplaced notes that a node has nothing from before the records of a checkpoint.
func (n *node) noteReplaced(checkpoint protocol.EpochID, position uint64) {
	for id, upto := range n.s.folded[checkpoint] {
		n.cache.applied.raised[id] = append(n.cache.applied.raised[id], raised{upto, position})
	}
}

// checkpointsOnDisk returns the checkpoints that a node has logged or adopted.
func (n *node) checkpointsOnDisk() (list []protocol.EpochID) {
	for id := range n.s.folded {
		if n.disk.has(protocol.RecordID{EpochID: id, Seq: 1}) {
			list = append(list, id)
		}
	}
	return list
}

func (n *node) drop(e protocol.Drop) {
	for _, m := range e.Past.Marks {
		if n.s.folded[m.EpochID] != nil {
			n.cache.gone[m.EpochID] = 1
		}
	}
	for _, a := range e.Epochs {
		n.cache.drop(a)
	}
	n.fsync(&batch{done: func() {}, write: func(d *disk) {
		for _, a := range e.Epochs {
			if k := d.epochs[a.EpochID]; k != nil && k.last() <= a.Upto {
				delete(d.epochs, a.EpochID)
			}
		}
	}})
}

// checkFolded checks, after the end of all faults, that no journal has more than the
// running epochs and the checkpoints. Other faults may leave holes, which keep their marks.
func (s *sim) checkFolded() {
	if s.Faults&^(Kills|Pauses|Partitions|Joins|Terminations|PeerCopies|OldAnswers|Clocks) != 0 {
		return
	}
	for _, n := range s.nodes {
		marks := 0
		for _, k := range n.disk.epochs {
			if k.last() > 0 {
				marks++
			}
		}
		if !n.gone && marks > s.upNodes()+2*keptCheckpoints { // two members may fold at once
			s.violated("%s has %d marks long after the last start", n.name, marks)
		}
	}
}
