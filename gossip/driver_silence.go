package gossip

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

const (
	silenceName      = "/silence" // under which the journal keeps the silence
	kindSilence      = 0x70       // a frame with the sender's silence, in the same form
	saveSilenceEvery = time.Minute
	// silentLately is how long a member must be silent in this process, too. It
	// may have been back while this node was down.
	silentLately = 10 * time.Minute
)

// A silence says for how long members have not answered. Only time in which
// this node was synced counts: a part of the cluster that is cut off must not
// forget the others, and neither must a cluster that was switched off.
type silence struct {
	total   map[protocol.NodeID]time.Duration // over all starts of this node, or as a peer has counted
	lately  map[protocol.NodeID]time.Duration // since its last start
	told    map[protocol.Conn]bool            // the streams on which total was sent
	noted   time.Time
	saved   time.Time
	unsaved bool
}

// note adds the time since the last call, and returns the members that have
// been silent for the limit.
func (s *silence) note(now time.Time, views []protocol.MemberView, synced bool, limit time.Duration) (due []protocol.MemberView) {
	passed := min(now.Sub(s.noted), 2*retryEvery) // if it was longer, this process stood still
	if s.noted = now; !synced {
		passed = 0
	}
	total, lately := map[protocol.NodeID]time.Duration{}, map[protocol.NodeID]time.Duration{}
	for _, v := range views {
		if v.State() != "failed" {
			continue
		}
		total[v.ID], lately[v.ID] = s.total[v.ID]+passed, s.lately[v.ID]+passed
		s.unsaved = s.unsaved || synced
		if synced && total[v.ID] >= limit && lately[v.ID] >= min(limit/2, silentLately) {
			due = append(due, v)
		}
	}
	s.unsaved = s.unsaved || len(total) < len(s.total)
	s.total, s.lately = total, lately
	return due
}

// forgetSilent forgets members that have not answered for Options.Forget.
func (d *driver) forgetSilent() {
	if d.opts.Forget == 0 {
		return
	}
	s, now := &d.silence, time.Now()
	for _, v := range s.note(now, d.core.View(), d.Synced(), d.opts.Forget) {
		d.log.Warn("gossip: a member was silent for too long and is forgotten", "member", v.Name, "id", v.ID.String(), "silent", s.total[v.ID].Round(time.Second))
		delete(s.total, v.ID)
		d.step(protocol.Forget{Node: v.ID})
	}
	d.tellSilence()
	if s.unsaved && now.Sub(s.saved) >= saveSilenceEvery {
		s.saved = now
		d.wg.Go(d.silenceSaver())
	}
}

// tellSilence sends the silence once on each stream. Otherwise a cluster whose
// nodes are all replaced within Options.Forget would never forget anybody.
func (d *driver) tellSilence() {
	s := &d.silence
	maps.DeleteFunc(s.told, func(conn protocol.Conn, _ bool) bool { return d.streams[conn] == nil })
	if len(s.total) == 0 || !d.Synced() {
		return
	}
	for conn, stream := range d.streams {
		if _, ready := d.core.Peer(conn); ready && !s.told[conn] {
			s.told[conn] = stream.Send(append([]byte{kindSilence}, s.text()...))
		}
	}
}

func (s *silence) text() []byte {
	text, _ := json.Marshal(s.total) // a map of numbers has no errors
	return text
}

// takeOver takes over the times in a text that are longer than its own. If the
// text cannot be read, members are only forgotten later.
func (s *silence) takeOver(text []byte) {
	var total map[protocol.NodeID]time.Duration
	if json.Unmarshal(text, &total) != nil {
		return
	}
	for id, d := range total {
		s.total[id] = max(s.total[id], d)
	}
}

func (d *driver) receiveSilence(conn protocol.Conn, text []byte) {
	if _, ready := d.core.Peer(conn); ready && d.opts.Forget > 0 {
		d.silence.takeOver(text)
	}
}

// loadSilence takes over the silence from before the start.
func (d *driver) loadSilence() {
	d.silence = silence{total: map[protocol.NodeID]time.Duration{}, told: map[protocol.Conn]bool{}, noted: time.Now(), saved: time.Now()}
	d.silence.takeOver([]byte(d.journal.note(silenceName)))
}

// silenceSaver returns a function that writes the present silence to disk. Any
// goroutine may call that function.
func (d *driver) silenceSaver() func() {
	text := d.silence.text()
	d.silence.unsaved = false
	n := d.Node
	return func() {
		if err := n.journal.SetIdentity(silenceName, string(text)); err != nil {
			n.log.Debug("gossip: the silence of members is not on disk", "err", err)
		}
	}
}
