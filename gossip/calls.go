package gossip

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

// The frames of calls, which exist since minor version 6. They carry the messages of
// package rollout, and the protocol's core does not see them.
//
//	call  = kind, number (8 bytes), request
//	reply = kind, number (8 bytes), answer; an empty answer says that the node is busy
//	parcels = kind, number (8 bytes), read (8 bytes; as of a copy), offers with copies
const (
	kindCall = 0x68 + iota
	kindCallReply
	_ // releases before 0.9 have used this number
	kindParcels
)

const (
	callHead    = 1 + 8
	longestCall = 1 << 20
	mostServed  = 64 // calls that a node works on at once
)

var (
	errNoStream = errors.New("no connection")
	errBusy     = errors.New("it is busy")
)

// A server answers a call.
type server = func(ctx context.Context, from uint64, request []byte) []byte

// calls has the calls of other members that wait for their replies, and serves theirs.
type calls struct {
	serve server // nil: the node takes no calls

	mu      sync.Mutex // protects the fields below
	last    uint64
	waiting map[uint64]*waitingCall
	served  int
}

type waitingCall struct {
	conn   protocol.Conn // 0: it was not sent yet
	answer []byte
	done   chan error
}

// Serve sets who answers the calls of other members. It must be called before Open.
func (n *Node) Serve(answer func(ctx context.Context, from uint64, request []byte) []byte) {
	n.calls.serve = answer
}

// Peers returns the other members, also those that are away.
func (n *Node) Peers() (list []ownership.Peer) {
	self := n.self()
	for _, m := range n.members.staying() {
		if m.ID != self {
			list = append(list, ownership.Peer{ID: uint64(m.ID), Name: m.Name, Connected: n.peers.connectedTo(m.ID)})
		}
	}
	return list
}

// Call sends a request to a member once, and waits for the answer. It fails at once if
// there is no stream to the member, or the stream ends.
func (n *Node) Call(ctx context.Context, member uint64, request []byte) ([]byte, error) {
	return n.call(ctx, kindCall, member, request)
}

func (n *Node) call(ctx context.Context, kind byte, member uint64, request []byte) ([]byte, error) {
	return n.awaitCall(ctx, func(d *driver, number uint64) {
		d.sendCall(protocol.NodeID(member), number, callFrame(kind, number, request))
	})
}

func (n *Node) awaitCall(ctx context.Context, send func(d *driver, number uint64)) ([]byte, error) {
	number, c := n.calls.begin()
	defer n.calls.end(number, 0, nil, nil)
	n.onDriver(func(d *driver) { send(d, number) })
	select {
	case err := <-c.done:
		return c.answer, err
	case <-ctx.Done():
		return nil, fmt.Errorf("no answer: %w", ctx.Err())
	case <-n.ctx.Done():
		return nil, errNoStream
	}
}

func (d *driver) sendCall(to protocol.NodeID, number uint64, frame []byte) {
	for conn, s := range d.streams {
		if id, ready := d.core.Peer(conn); id == to && ready {
			if d.calls.sentOn(number, conn) && !s.Send(frame) {
				d.calls.end(number, conn, nil, errBusy)
			}
			return
		}
	}
	d.calls.end(number, 0, nil, errNoStream)
}

func callFrame(kind byte, number uint64, body []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{kind}, number), body...)
}

// aboutCalls reports whether a frame is handled by receiveCallFrame.
func aboutCalls(data []byte) bool {
	return len(data) > 0 && (data[0] == kindCall || data[0] == kindCallReply || data[0] == kindParcels)
}

// receiveCallFrame handles a call or a reply. Only members are served.
func (d *driver) receiveCallFrame(conn protocol.Conn, data []byte) {
	n, s := d.Node, d.streams[conn]
	if s == nil || len(data) < callHead || len(data) > longestCall {
		return
	}
	number, body := binary.BigEndian.Uint64(data[1:]), data[callHead:]
	from, ready := d.core.Peer(conn)
	serve, most := n.calls.serve, mostServed
	if data[0] == kindParcels && ready {
		serve, most = d.serverOfParcels(conn, from, body), mostServed/2 // parcels take long, and leave room for other calls
	}
	switch {
	case data[0] == kindCallReply && len(body) == 0:
		n.calls.end(number, conn, nil, errBusy)
	case data[0] == kindCallReply:
		n.calls.end(number, conn, body, nil)
	case !ready || !n.members.stays(from) || serve == nil || !n.calls.count(1, most):
		s.Send(callFrame(kindCallReply, number, nil))
	default:
		n.wg.Go(func() {
			defer n.calls.count(-1, mostServed)
			s.Send(callFrame(kindCallReply, number, serve(n.ctx, uint64(from), body)))
		})
	}
}

// count changes the number of calls that are being served, unless it would be too high.
func (all *calls) count(by, most int) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.served+by > most {
		return false
	}
	all.served += by
	return true
}

func (all *calls) begin() (uint64, *waitingCall) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.waiting == nil {
		all.waiting = map[uint64]*waitingCall{}
	}
	all.last++
	all.waiting[all.last] = &waitingCall{done: make(chan error, 1)}
	return all.last, all.waiting[all.last]
}

// sentOn notes the stream of a call, and reports whether the caller still waits.
func (all *calls) sentOn(number uint64, conn protocol.Conn) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	c := all.waiting[number]
	if c != nil {
		c.conn = conn
	}
	return c != nil
}

// end gives a call its result, if it was sent on this stream. 0 stands for any stream.
func (all *calls) end(number uint64, conn protocol.Conn, answer []byte, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if c := all.waiting[number]; c != nil && (conn == 0 || c.conn == conn) {
		delete(all.waiting, number)
		c.answer = answer
		c.done <- err
	}
}

// streamEnded fails the calls that were sent on a stream.
func (all *calls) streamEnded(conn protocol.Conn) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for number, c := range all.waiting {
		if c.conn == conn {
			delete(all.waiting, number)
			c.done <- errNoStream
		}
	}
}
