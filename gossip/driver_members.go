package gossip

import (
	"sync"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A memberFile saves the members to disk, with one write at a time. If they
// change during a write, only the newest list is written next.
type memberFile struct {
	writing bool
	written sync.WaitGroup // waits for the write under way
	unsaved []byte         // what to write next; nil: nothing
}

// noteMembers makes a new list of the members known to the other goroutines,
// and has it saved.
func (d *driver) noteMembers(members []protocol.Member) {
	d.members.set(members)
	d.peers.keepOnly(d.members.has)
	d.memberFile.unsaved = protocol.AppendMembers(nil, members)
	d.saveMembers()
}

// saveMembers begins to save the members, unless that is done or under way.
func (d *driver) saveMembers() {
	f := &d.memberFile
	if f.writing || f.unsaved == nil {
		return
	}
	n, data := d.Node, f.unsaved
	f.writing, f.unsaved = true, nil
	f.written.Add(1)
	n.wg.Go(func() {
		err := n.journal.SetMembers(data)
		f.written.Done()
		if err != nil {
			n.log.Warn("gossip: the new list of members is not on disk", "err", err)
		}
		n.onDriver(func(d *driver) {
			f := &d.memberFile
			f.writing = false
			if err == nil {
				d.saveMembers()
			} else if f.unsaved == nil {
				f.unsaved = data // the driver calls saveMembers again after retryEvery
			}
		})
	})
}

// saveLast saves what is still unsaved when the node is closed. A node that has
// just left would otherwise come back in the belief that it is a member.
func (d *driver) saveLast() {
	if d.silence.unsaved {
		d.silenceSaver()()
	}
	f := &d.memberFile
	if f.unsaved == nil {
		return
	}
	f.written.Wait()
	if err := d.journal.SetMembers(f.unsaved); err != nil {
		d.log.Warn("gossip: the new list of members is not on disk", "err", err)
	}
}

// issueChange has the journal issue the record of a member's change.
func (d *driver) issueChange(m protocol.Member) {
	d.log.Info("gossip: membership changed", "node", m.Name, "id", m.ID.String(), "removed", m.Out, "expelled", m.Expelled)
	own := []registry.Received{{Inv: &registry.Invalidation{}}}
	d.local.Receive(own) // only for its position
	n := d.Node
	n.wg.Go(func() {
		raw, err := n.journal.Issue(n.ctx, own[0].Position, func(origin, epoch, seq uint64) []byte {
			id := protocol.RecordID{EpochID: protocol.EpochID{Origin: protocol.NodeID(origin), Epoch: epoch}, Seq: seq}
			return protocol.AppendChange(nil, id, m)
		})
		if err != nil {
			n.log.Warn("gossip: a change of the members is not on disk", "err", err)
		}
		n.issued(raw, err == nil)
	})
}
