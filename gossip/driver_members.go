package gossip

import (
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A memberFile saves the members to disk, with one write at a time. Each write takes the
// newest list, so a goroutine that comes late cannot bring an older one back.
type memberFile struct {
	newest atomic.Pointer[[]byte]

	mu    sync.Mutex // is held during a write, and protects saved
	saved *[]byte

	// Only the driver uses these.
	writing bool // saveMembers has begun a write
	unsaved bool // it must begin another
}

func (f *memberFile) set(data []byte) { f.newest.Store(&data) }

// write returns when the list that was last set, or a newer one, is on disk.
func (f *memberFile) write(to Log) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	data := f.newest.Load()
	if data == f.saved {
		return nil
	}
	err := to.SetMembers(*data)
	if err == nil {
		f.saved = data
	}
	return err
}

// noteMembers makes a new list of the members known to the other goroutines,
// and has it saved.
func (d *driver) noteMembers(members []protocol.Member) {
	d.members.set(members)
	d.peers.keepOnly(d.members.has)
	select {
	case d.membersChanged <- struct{}{}:
	default:
	}
	d.memberFile.set(protocol.AppendMembers(nil, members))
	d.memberFile.unsaved = true
	d.saveMembers()
}

// saveMembers begins to save the members, unless that is done or under way.
func (d *driver) saveMembers() {
	f := &d.memberFile
	if f.writing || !f.unsaved {
		return
	}
	n := d.Node
	f.writing, f.unsaved = true, false
	n.wg.Go(func() {
		err := f.write(n.journal.Log)
		if err != nil {
			n.log.Warn("gossip: the new list of members is not on disk", "err", err)
		}
		n.onDriver(func(d *driver) {
			f.writing = false
			if err == nil {
				d.saveMembers()
			} else {
				f.unsaved = true // the driver calls saveMembers again after retryEvery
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
	if err := d.memberFile.write(d.journal.Log); err != nil {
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
