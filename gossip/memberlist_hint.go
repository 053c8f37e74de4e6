package gossip

import (
	"errors"
	"sync"

	"github.com/edgecache/edgecache/gossip/protocol"
)

var errOwnRecord = errors.New("it claims to be this node's own")

// NotifyMsg implements memberlist.Delegate. It must not block, and must not
// keep msg.
func (m *memberlistNode) NotifyMsg(msg []byte) {
	if m.node.isolated.Load() {
		return
	}
	m.received.Add(1)
	inv, id, err := parseMessage(msg)
	accepted := false
	if err == nil {
		accepted, err = m.judgeHint(id)
	}
	if err != nil {
		m.bad.Add(1)
		m.unreadable.Do(func() {
			m.log.Warn("gossip: an invalid message is ignored; further ones are counted, but not logged", "err", err)
		})
		return
	}
	if !accepted {
		return
	}
	select {
	case m.node.events <- driverEvent{run: func(d *driver) { d.applyHint(inv, id) }}:
		m.recent.add(id)
	default:
		m.dropped.Add(1)
	}
}

// judgeHint decides whether to accept a record that arrived through memberlist, to
// refuse it with an error, or to ignore it. A record is ignored if its kind is
// not known, if it came before, or if its origin is not a member, because
// anybody could claim to be such a node. An accepted record is only a hint, see
// [driver.applyHint]. The protocol judges the record again when it arrives on a
// stream.
func (m *memberlistNode) judgeHint(id protocol.RecordID) (accepted bool, err error) {
	switch {
	case id.Seq == 0:
		return false, nil
	case id.Origin == m.node.self():
		// Nobody sends this node its own records. So the message was forged or
		// replayed, and must not make this node begin anew.
		return false, errOwnRecord
	}
	return m.node.members.has(id.Origin) && !m.node.members.expelled(id.Origin) && !m.recent.has(id), nil
}

// recentRecords has the last records that arrived. Each message arrives several
// times, and only the first counts.
type recentRecords struct {
	mu       sync.Mutex // protects the fields below
	now, old map[protocol.RecordID]struct{}
}

const mostRecent = 4096 // in each of the two sets

func (s *recentRecords) has(id protocol.RecordID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, now := s.now[id]
	_, old := s.old[id]
	return now || old
}

func (s *recentRecords) add(id protocol.RecordID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now == nil || len(s.now) == mostRecent {
		s.now, s.old = make(map[protocol.RecordID]struct{}), s.now
	}
	s.now[id] = struct{}{}
}
