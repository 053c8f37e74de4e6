package gossip

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

const (
	dialEvery = 250 * time.Millisecond
	dialLimit = 2 * time.Second
)

// A dialer keeps streams to all members, and to the addresses
// in gossip.join.
type dialer struct{ *Node }

// start begins to dial. The dialer's goroutines end when the node is closed.
func (d *dialer) start() {
	for _, s := range d.seeds {
		d.wg.Go(func() { d.seek(s) })
	}
	d.wg.Go(d.redial)
}

// redial dials the members whenever there is no stream to them.
func (d *dialer) redial() {
	tick := time.NewTicker(dialEvery)
	defer tick.Stop()
	dialing := map[string]*attempts{}
	for {
		all := d.metSeeds()
		for _, address := range d.addresses() {
			a := dialing[address]
			if d.peers.hasAddress(address, d.self) {
				if a != nil {
					a.stop()
					delete(dialing, address)
				}
				continue
			}
			all = false
			if d.streamless() || d.strangers.at(address) {
				continue
			}
			if a == nil {
				a = &attempts{}
				a.ctx, a.stop = context.WithCancel(d.ctx)
				dialing[address] = a
			}
			if a.running.Load() < mostAttempts && !d.transport.Opening(address) {
				a.running.Add(1)
				d.wg.Go(func() { defer a.running.Add(-1); d.dial(a.ctx, address) })
			}
		}
		d.post(protocol.Searched{All: all, Refused: d.unreached.byNode() || d.refusals.ofThis() != ""})
		select {
		case <-tick.C:
		case <-d.ctx.Done():
			return
		}
	}
}

// attempts has the attempts under way at one address. If the first packet of an
// attempt is lost, it takes a second to notice. The next attempt begins without
// waiting for that. None begins while another has connected: on a busy node, each
// further handshake would slow the others down, until none ends within dialLimit.
type attempts struct {
	ctx     context.Context
	stop    context.CancelFunc
	running atomic.Int32
}

const mostAttempts = 4

func (d *dialer) dial(ctx context.Context, address string) {
	ctx, cancel := context.WithTimeout(ctx, dialLimit)
	defer cancel()
	switch err := d.transport.Dial(ctx, address); {
	case err == nil:
		d.noteReached(address)
	case context.Cause(ctx) != context.Canceled: // canceled: another attempt succeeded
		d.noteUnreached(address, err)
	}
}

// addresses returns the addresses of the members, including the new ones that
// only the mesh knows.
func (d *dialer) addresses() []string {
	self := d.self()
	seen := map[string]bool{}
	var list []string
	add := func(address string) {
		if address != "" && !seen[address] {
			seen[address] = true
			list = append(list, address)
		}
	}
	for _, m := range d.members.staying() {
		if m.ID != self {
			add(m.Address)
		}
	}
	if m := d.mesh.Load(); m != nil {
		for _, h := range m.nodes() {
			if h.Node != self && !d.refusals.has(h.Node) {
				add(h.Address)
			}
		}
	}
	return list
}
