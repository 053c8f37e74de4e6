package gossip

import (
	"context"
	"fmt"
	"io"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/registry"
)

// kindBodies is the kind of the frames of package transfer. They bypass the driver.
const kindBodies = 0x78

// OpenBody reads the body to which a copy refers, from the member that has sent the copy. It returns
// when that member has said that it has the body, and ctx bounds only this wait. Read returns io.EOF
// only at the end of a whole body. Close may be called during a Read.
func (n *Node) OpenBody(ctx context.Context, from string, key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	err := fmt.Errorf("no stream leads to a member %s that can send bodies", from)
	for _, bodies := range askDriver(ctx, n, func(d *driver) []*transfer.Mux { return d.bodiesOf(from) }) {
		var body io.ReadCloser
		if body, err = bodies.Open(ctx, transfer.Request{Key: key, ID: id, Offset: offset}); err == nil {
			return body, nil
		}
	}
	return nil, err
}

// bodiesOf returns the transfers with the members of a name, which need not be unique.
func (d *driver) bodiesOf(name string) (list []*transfer.Mux) {
	for conn, s := range d.streams {
		id, ready := d.core.Peer(conn)
		if !ready || d.members.nameOf(id) != name {
			continue
		}
		if of, ok := d.peers.of(s); ok {
			list = append(list, of.bodies)
		}
	}
	return list
}

// newBodies returns this node's end of the transfers on a stream.
func (n *Node) newBodies(s *transport.Stream) *transfer.Mux {
	open := func(r transfer.Request) (io.ReadCloser, error) {
		if !n.isReady(s) {
			return nil, transfer.ErrNoBody
		}
		return n.local.OpenBody(r.Key, r.ID, r.Offset)
	}
	return transfer.New(transfer.Options{Conn: gapless{s}, Kind: kindBodies, Go: n.wg.Go, Open: open})
}

// isReady reports whether the core has let in the peer of a stream.
func (n *Node) isReady(s *transport.Stream) bool {
	of, ok := n.peers.of(s)
	return ok && askDriver(n.ctx, n, func(d *driver) bool {
		_, ready := d.core.Peer(of.conn)
		return ready
	})
}

// askDriver returns what a function returns on the driver, or the zero value if ctx or the node ends first.
func askDriver[T any](ctx context.Context, n *Node, ask func(*driver) T) (answer T) {
	answers := make(chan T, 1)
	n.onDriver(func(d *driver) { answers <- ask(d) })
	select {
	case answer = <-answers:
	case <-ctx.Done():
	case <-n.ctx.Done():
	}
	return answer
}

// A gapless stream is closed when it refuses a frame, so that the peer does not wait for the frame.
type gapless struct{ *transport.Stream }

func (s gapless) Send(frame []byte) bool {
	sent := s.Stream.Send(frame)
	if !sent {
		s.Close()
	}
	return sent
}
