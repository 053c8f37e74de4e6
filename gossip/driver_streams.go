package gossip

import (
	"fmt"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

// openStream begins to use a stream whose ends have said hello. It closes the
// stream if what this node said is not true any more: if the node has taken
// another id since, the peer would take what the new one says for the word of the
// old one, which may be a member that lives elsewhere.
func (d *driver) openStream(conn protocol.Conn, s *transport.Stream, said, heard protocol.Hello) {
	if said.Node != d.identity.Node || said.Epoch != d.identity.Epoch {
		s.Close()
		return
	}
	e := protocol.Connected{Conn: conn, Peer: heard, Dialed: s.Dialed(), Keys: keyring.IDs(s.Keys())}
	if d.opts.AgreesOnKey() {
		e.Keys = keyring.IDs([][]byte{s.PublicKey()})
		d.noteCertified(heard.Node, e.Keys)
	}
	e.Ordered = e.Dialed && d.union.isOrderedAt(s.Address())
	e.Redialed = e.Dialed && !e.Ordered && !d.joins(s.Address())
	waitsToBeFound := d.beganEmpty && d.looksNowhere()
	e.Unsought = !d.joins(s.Address()) && !d.joins(heard.Address) && !waitsToBeFound
	if e.Number = heard.Number; e.Dialed {
		e.Number = said.Number
	}
	d.streams[conn] = s
	d.openLink(conn, s)
	d.step(e)
}

// dropStream forgets a stream, and the questions that were asked on it.
func (d *driver) dropStream(conn protocol.Conn) {
	delete(d.streams, conn)
	delete(d.links, conn)
	d.questions.streamEnded(conn)
	d.calls.streamEnded(conn)
}

// closeStream closes a stream that the core has closed, and logs the reason if
// operators should know it.
func (d *driver) closeStream(e protocol.Close) {
	s := d.streams[e.Conn]
	if s == nil {
		return
	}
	d.dropStream(e.Conn)
	if e.Reason == protocol.ReasonNonMember || e.Reason == protocol.ReasonStranded || e.Reason == protocol.ReasonForeign {
		d.noteNonMember(s, e.Reason)
		s.Close()
		return
	}
	said := e.Reason != protocol.ReasonSelf && e.Reason != protocol.ReasonReplaced
	if e.Reason == protocol.ReasonExpelled || e.Reason == protocol.ReasonBarred || e.Reason == protocol.ReasonVersion {
		of, _ := d.peers.of(s)
		said = d.refusals.note(of.hello.Node, d.keptOut(e, s)) && !d.members.expelled(d.self())
	}
	if said {
		d.log.Warn("gossip: stream closed", "peer", s.RemoteAddr(), "because", e.Reason.String())
	}
	s.Close()
}

// keptOut says why a refusal keeps this node out of the cluster, or returns ""
// if it keeps the peer out.
func (d *driver) keptOut(e protocol.Close, s *transport.Stream) string {
	switch {
	case e.ByPeer:
		return "the members refuse this node: " + e.Reason.String()
	case e.Reason == protocol.ReasonVersion && !d.Synced():
		return fmt.Sprintf("this node is too old for peer %s, whose major version is newer: update this node", s.RemoteAddr())
	}
	return ""
}
