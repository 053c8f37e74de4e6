package gossip

import (
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// checkpointAt is how many epochs end before they are folded, see [protocol.Checkpoint].
const checkpointAt = 256

// checkpoints returns the checkpoints in a journal that has these marks.
func (j journal) checkpoints(marks []protocol.Mark) (list []protocol.Record, err error) {
	for _, m := range marks {
		if m.Origin != registry.CheckpointOrigin {
			continue
		}
		found, err := j.read(protocol.Serve{EpochID: m.EpochID, Range: protocol.Range{From: 1, To: 1}, Most: 1})
		if err != nil {
			return nil, err
		}
		list = append(list, found.Records...)
	}
	return list, nil
}

// drop removes folded epochs from the cache, the follower and the journal.
func (d *driver) drop(e protocol.Drop) {
	var checkpoints []registry.EpochState
	for _, m := range e.Past.Marks {
		if m.Origin == registry.CheckpointOrigin {
			checkpoints = append(checkpoints, registry.EpochState{Origin: uint64(m.Origin), Epoch: m.Epoch, Last: 1})
		}
	}
	d.local.Before(checkpoints) // a peer without one of them may lack any record that it stands for
	list := statesOf(e.Epochs)
	d.local.DropEpochs(list)
	if f := d.opts.Follower; f != nil {
		f.Dropped(e.Past)
	}
	d.log.Info("gossip: the marks of old starts are folded", "folds", len(checkpoints), "folded", len(e.Past.Folded), "marks", len(e.Past.Marks))
	d.runAsync(func(n *Node) protocol.Event {
		if err := n.journal.DropEpochs(list); err != nil {
			n.log.Warn("gossip: folded marks stay on disk until the next checkpoint or start", "err", err)
		}
		return nil
	})
}
