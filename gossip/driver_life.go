package gossip

import (
	"fmt"
	"math/rand/v2"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// begin starts a core for a new life, with what the journal has.
func (d *driver) begin() error {
	marks, err := d.readMarks()
	if err != nil {
		return fmt.Errorf("gossip: journal: %w", err)
	}
	checkpoints, err := d.journal.checkpoints(marks)
	if err != nil {
		return fmt.Errorf("gossip: journal: %w", err)
	}
	members, err := d.journal.members()
	if err != nil {
		d.log.Error("gossip: the list of members on disk cannot be read: this node starts without it", "err", err)
	}
	d.life++
	d.identity, d.beganEmpty = d.hello(), len(members) == 0
	d.forgetUnlogged()
	config := protocol.Config{Self: d.identity, Join: len(d.opts.Join) > 0, Expect: d.opts.Expect, Silent: len(d.opts.Join),
		Alone: protocol.Time(d.opts.ReadyAfter), Raise: protocol.Time(d.opts.RaiseEvery), Marks: marks, Members: members,
		Cluster: protocol.NodeID(rand.Uint64() | 1), CheckpointAt: checkpointAt, Checkpoints: checkpoints}
	core, instead, lost := d.core.Successor(d.now(), config)
	d.core = core
	d.synced.Store(0)
	d.owners.table.Store(nil)
	d.members.set(members)
	if f := d.opts.Follower; f != nil {
		f.Begin(core.Past())
	}
	d.tellFollower()
	if lost {
		d.raise(instead)
	}
	return nil
}

// end ends the last life with a goodbye, and stops the node. The goodbye vouches for the
// members on disk, so a node that cannot save them only falls silent. saveLast logs that.
func (d *driver) end() {
	d.noteOwners() // the last announcement may say that the node returns
	if d.memberFile.write(d.journal.Log) == nil {
		d.step(protocol.Stop{})
	}
	d.stop()
}

// takeOwnID gives the node another id at its start if its data directory may
// come from an image, see [protocol.MayBeCopy]. The journal stays.
func (d *driver) takeOwnID() {
	members, err := d.journal.members()
	if err != nil {
		return // begin logs it
	}
	keep, may := protocol.MayBeCopy(d.self(), d.opts.Name, members)
	if !may {
		return
	}
	if len(members) > 0 {
		d.log.Info("gossip: the data directory was last used under another node.name, so this node becomes a new member", "old_id", d.self().String())
		err = d.journal.SetMembers(protocol.AppendMembers(nil, keep))
	}
	if err == nil {
		err = d.journal.Renew(true)
	}
	if err != nil {
		d.log.Warn("gossip: the new id is not on disk", "err", err)
	}
}

// readMarks returns what the journal has logged. It tells the cache first.
func (d *driver) readMarks() ([]protocol.Mark, error) {
	epochs, err := d.journal.epochs()
	if err != nil {
		d.log.Warn("gossip: the journal cannot be read: this node starts without it", "err", err)
		return nil, nil
	}
	d.local.Before(epochs)
	return d.journal.marks(epochs)
}

// renew begins another life, with another epoch or as another node.
func (d *driver) renew(e protocol.Renew) {
	d.log.Error("gossip: this node rejoins the cluster", "new_id", e.Identity, "because", e.Reason.String())
	if e.Identity {
		d.memberFile.set(nil)
		if err := d.memberFile.write(d.journal.Log); err != nil {
			d.log.Warn("gossip: the old list of members is still on disk", "err", err)
		}
	}
	if err := d.journal.Renew(e.Identity); err != nil {
		d.log.Warn("gossip: the new id or epoch is not on disk", "err", err)
	}
	d.beginAnew()
}

// beginAnew closes all streams and begins another life. Peers learn of it when
// the streams are opened again.
func (d *driver) beginAnew() {
	for conn, s := range d.streams {
		s.Close()
		d.dropStream(conn)
	}
	if err := d.begin(); err != nil {
		d.log.Error("gossip: this node cannot rejoin the cluster", "err", err)
		return
	}
	if m := d.memberlist.Load(); m != nil {
		d.wg.Go(m.announce)
	}
	d.awaitAgain()
}

// followJournal begins another life if the journal has another id or epoch.
// That happens when the store gives up a directory and begins another, which
// holds other records.
func (d *driver) followJournal() {
	if d.self() != d.identity.Node || d.journal.Epoch() != d.identity.Epoch {
		d.log.Warn("gossip: the store began a new journal, so this node rejoins the cluster")
		d.beginAnew()
	}
}
