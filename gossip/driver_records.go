package gossip

import (
	"encoding/binary"
	"errors"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/registry"
)

// applyRecords applies records of peers at once, and has them logged in another
// goroutine.
func (d *driver) applyRecords(e protocol.Log) {
	list := make([]registry.Received, 0, len(e.Records))
	ids := make([]protocol.RecordID, 0, len(e.Records))
	for _, r := range e.Records {
		list = append(list, registry.Received{Inv: d.readInvalidation(r), Raw: r.Raw})
		ids = append(ids, r.ID)
	}
	if len(e.Members) > 0 {
		d.members.set(e.Members)
		d.memberFile.set(protocol.AppendMembers(nil, e.Members))
	}
	log := d.local.Receive(list)
	if f := d.opts.Follower; f != nil {
		f.Applied(e.Records)
	}
	life, file := d.life, &d.memberFile
	d.runAsync(func(n *Node) protocol.Event {
		var unsaved error
		if len(e.Members) > 0 {
			unsaved = file.write(n.journal.Log)
		}
		err := log(n.ctx)
		if err == nil && unsaved == nil {
			return protocol.Logged{Records: ids}
		}
		n.log.Warn("gossip: invalidations of peers are applied, but not on disk", "count", len(ids), "err", errors.Join(err, unsaved))
		n.onDriver(func(d *driver) {
			if d.life == life {
				d.noteUnlogged(ids)
				if unsaved != nil {
					d.noteMembers(d.core.Members())
				}
			}
		})
		return nil
	})
}

// readInvalidation returns the invalidation in a record. For a member's change or
// a checkpoint, it returns one that covers nothing. For a record that cannot be read, it
// returns one that covers everything.
func (n *Node) readInvalidation(r protocol.Record) *registry.Invalidation {
	var mode registry.Mode
	var selectors []registry.Selector
	if _, checkpoint := r.Checkpoint(); r.Change == nil && !checkpoint {
		inv, err := registry.ParseInvalidation(r.Raw)
		if err == nil {
			return inv
		}
		n.log.Error("gossip: an invalidation cannot be read: everything is invalidated", "id", r.ID.String(), "err", err)
		mode, selectors = registry.ModeHard, []registry.Selector{{All: true}}
	}
	return &registry.Invalidation{Origin: uint64(r.ID.Origin), Epoch: r.ID.Epoch, Seq: r.ID.Seq, Mode: mode, Selectors: selectors}
}

// applyHint applies an invalidation that arrived through memberlist, if it is new.
// Whoever has the key may have forged it. So it only makes answers stale: it is
// not logged or confirmed until it arrives on a stream, too.
func (d *driver) applyHint(inv *registry.Invalidation, id protocol.RecordID) {
	if d.core.Has(id) {
		return
	}
	if inv != nil {
		d.local.Hint(inv)
	}
	d.step(protocol.Shown{ID: id})
}

// serveRecords sends a peer the records that it requested, from the journal.
func (d *driver) serveRecords(e protocol.Serve) {
	s := d.streams[e.Conn]
	if s == nil {
		return
	}
	d.runAsync(func(n *Node) protocol.Event {
		records, err := n.journal.read(e)
		if err != nil {
			n.log.Warn("gossip: the journal cannot be read for a peer", "err", err)
			return nil
		}
		s.Send(protocol.AppendFrame(nil, records))
		return nil
	})
}

// raise invalidates everything in place of records that are gone.
func (d *driver) raise(e protocol.Raise) {
	a := d.local.RaiseAll(e.Mode)
	instead := statesOf(e.Adopt)
	d.log.Warn("gossip: this node missed invalidations that no node has any more, so it invalidates everything",
		"mode", e.Mode.String(), "epochs", len(instead))
	d.local.Before(instead)
	if f := d.opts.Follower; f != nil {
		f.Raised(e)
	}
	d.runAsync(func(n *Node) protocol.Event {
		if err := n.journal.Raise(e.Mode, a, instead); err != nil {
			n.log.Warn("gossip: everything is invalidated, but that is not on disk", "err", err)
			return nil
		}
		return protocol.Raised{Adopted: e.Adopt}
	})
}

// statesOf returns the states of epochs that begin behind the adopted records.
func statesOf(adopted []protocol.Adoption) (list []registry.EpochState) {
	for _, a := range adopted {
		list = append(list, registry.EpochState{Origin: uint64(a.Origin), Epoch: a.Epoch, Start: a.Upto + 1, Hard: a.Hard})
	}
	return list
}

// send sends a frame. Records are split into several frames if they are many or
// long. If several peers get the same records, these are encoded once.
func (d *driver) send(s *transport.Stream, f protocol.Frame) {
	records, ok := f.(protocol.Records)
	if !ok {
		s.SendWhole(protocol.AppendFrame(nil, f)) // a full state has a mark for each epoch that is not folded
		return
	}
	list := records.Records
	if len(list) == 0 {
		return
	}
	if last := d.encoded.records; len(last) != len(list) || &last[0] != &list[0] {
		d.encoded = encodedRecords{list, encodeRecords(list)}
	}
	for _, data := range d.encoded.frames {
		s.Send(data)
	}
}

// encodedRecords has the records that were last sent in the present step, and
// their frames.
type encodedRecords struct {
	records []protocol.Record
	frames  [][]byte
}

const frameBytes = 1 << 20 // of records in a frame, unless one alone is longer

func encodeRecords(list []protocol.Record) (frames [][]byte) {
	for len(list) > 0 {
		n, size := 0, 0
		for n < len(list) && (n == 0 || size+len(list[n].Raw) <= frameBytes) {
			size += len(list[n].Raw)
			n++
		}
		data := make([]byte, 0, size+n*binary.MaxVarintLen16+binary.MaxVarintLen64)
		frames = append(frames, protocol.AppendFrame(data, protocol.Records{Records: list[:n]}))
		list = list[n:]
	}
	return frames
}
