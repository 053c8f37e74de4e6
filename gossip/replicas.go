package gossip

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// SendParcels is [Node.Call] for offers to the cache of a member, which may bring their copies. They wait behind
// earlier pushes. When their turn has come, pack appends the offers to dst. It must leave out each copy that is
// invalidated by then, and must not wait.
func (n *Node) SendParcels(ctx context.Context, member uint64, pack func(dst []byte) []byte) ([]byte, error) {
	return n.awaitCall(ctx, func(d *driver, number uint64) {
		for conn, l := range d.links {
			if id, ready := d.core.Peer(conn); uint64(id) == member && ready {
				if d.calls.sentOn(number, conn) {
					l.pushes = append(l.pushes, outgoing{number: number, pack: pack})
					d.sendWaiting(l)
				}
				return
			}
		}
		d.calls.end(number, 0, nil, errNoStream)
	})
}

// sendParcels is [driver.sendCopy] for a call.
func (d *driver) sendParcels(l *link, o outgoing) {
	d.step(protocol.Show{Conn: l.conn})
	head := binary.BigEndian.AppendUint64(callFrame(kindParcels, o.number, nil), uint64(l.clock.reached(d.now())))
	l.send(o.pack(head))
}

// serverOfParcels judges the copies of a call that has just come, and returns who answers it, or nil. If they cannot
// be judged, the replica fetches them instead. It first waits for the pushes that came earlier, or it would ask for those again.
func (d *driver) serverOfParcels(conn protocol.Conn, peer protocol.NodeID, body []byte) server {
	local, l := d.local, d.links[conn]
	if l == nil || len(body) < 8 {
		return nil
	}
	stamp, now := protocol.Time(binary.BigEndian.Uint64(body)), time.Now()
	read, pushed := now.Add(-time.Duration(max(d.now()-stamp, 0))), l.lastPush
	began, judged := d.judgeCopy(l, peer)
	return func(ctx context.Context, from uint64, body []byte) []byte {
		if pushed != nil {
			select {
			case <-pushed:
			case <-time.After(fillLimit): // its stream has ended
				return nil
			case <-ctx.Done():
				return nil
			}
		}
		if !judged || stamp <= 0 {
			return local.TakeOffers(ctx, from, body[8:])
		}
		return local.TakeParcels(ctx, from, body[8:], began, read)
	}
}
