package gossip

import (
	"log/slog"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A journal translates between the Log and the protocol. Its methods take as
// long as the disk does.
type journal struct {
	Log
	logger *slog.Logger
}

// self returns the id of this node.
func (j journal) self() protocol.NodeID { return protocol.NodeID(j.Node()) }

// members returns the members as they were last saved.
func (j journal) members() ([]protocol.Member, error) {
	kept := j.Members()
	if kept == nil {
		return nil, nil
	}
	return protocol.ParseMembers(kept)
}

// note returns the text that is kept under a name, or "".
func (j journal) note(name string) string {
	text, _ := j.Identity(name)
	return text
}

// epochs returns the state of each epoch in the journal.
func (j journal) epochs() (list []registry.EpochState, err error) {
	err = j.Epochs(func(e registry.EpochState) bool { list = append(list, e); return true })
	return list, err
}

// marks turns states into marks, which name each sequence that the journal has.
func (j journal) marks(states []registry.EpochState) (marks []protocol.Mark, err error) {
	for _, e := range states {
		m := protocol.Mark{EpochID: e.EpochID(), Start: max(e.Start, 1), Hard: e.Hard, Newest: e.Newest}
		m.Logged.Add(1, m.Start-1)
		switch {
		case e.Last < m.Start:
		case e.Count == e.Last-m.Start+1:
			m.Logged.Add(m.Start, e.Last)
		default:
			err := j.Range(e.Origin, e.Epoch, m.Start, func(seq uint64, _ []byte) bool { m.Logged.Add(seq, seq); return true })
			if err != nil {
				return nil, err
			}
		}
		marks = append(marks, m)
	}
	return marks, nil
}

// read returns the requested records, as far as the journal has them.
func (j journal) read(e protocol.Serve) (protocol.Pulled, error) {
	out := protocol.Pulled{EpochID: e.EpochID, Range: e.Range}
	size := 0
	err := j.Range(uint64(e.Origin), e.Epoch, e.From, func(seq uint64, raw []byte) bool {
		if seq > e.To {
			return false
		}
		if len(out.Records) == e.Most || size > frameBytes {
			out.To = seq - 1
			return false
		}
		raw = append([]byte(nil), raw...)
		r, err := protocol.ParseRecord(raw)
		if err != nil {
			return true
		}
		out.Records = append(out.Records, r)
		size += len(raw)
		return true
	})
	if err != nil {
		return out, err
	}
	state, _ := j.StateOf(e.EpochID) // the state is empty if the epoch is not known
	out.Start, out.Hard = max(state.Start, 1), state.Hard
	return out, nil
}

// truncate deletes records from the journal. It returns the event that tells
// the core, or nil if it failed.
func (j journal) truncate(e protocol.Truncate) protocol.Event {
	if err := j.Truncate(uint64(e.Origin), e.Epoch, e.Below); err != nil {
		return nil
	}
	out := protocol.Truncated{EpochID: e.EpochID, Start: e.Below}
	if state, ok := j.StateOf(e.EpochID); ok {
		out.Start, out.Hard = state.Start, state.Hard
	}
	return out
}

// find separates the records that are in the journal, and so on disk, from the
// others.
func (j journal) find(ids []protocol.RecordID) (logged, missing []protocol.RecordID) {
	byEpoch := map[protocol.EpochID]map[uint64]bool{}
	for _, id := range ids {
		if byEpoch[id.EpochID] == nil {
			byEpoch[id.EpochID] = map[uint64]bool{}
		}
		byEpoch[id.EpochID][id.Seq] = false
	}
	for id, seqs := range byEpoch {
		from, to := uint64(1<<63), uint64(0)
		for seq := range seqs {
			from, to = min(from, seq), max(to, seq)
		}
		err := j.Range(uint64(id.Origin), id.Epoch, from, func(seq uint64, _ []byte) bool {
			if _, ok := seqs[seq]; ok {
				seqs[seq] = true
			}
			return seq < to
		})
		if err != nil {
			j.logger.Debug("gossip: the journal cannot be read", "err", err)
		}
	}
	for _, id := range ids {
		if byEpoch[id.EpochID][id.Seq] {
			logged = append(logged, id)
		} else {
			missing = append(missing, id)
		}
	}
	return logged, missing
}
