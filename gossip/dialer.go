package gossip

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	dialEvery = 250 * time.Millisecond
	dialLimit = 2 * time.Second

	slowerEvery = 10 * time.Second // the pause between attempts doubles so often
	dialMost    = 30 * time.Second
	dialEager   = time.Second // the longest pause of a node that needs the member, or has a sign of its life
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
		missing := slices.DeleteFunc(d.addresses(), func(address string) bool { return d.peers.hasAddress(address, d.self) })
		for address, a := range dialing {
			if !slices.Contains(missing, address) {
				a.stop()
				delete(dialing, address)
			}
		}
		for _, address := range missing {
			if dialing[address] == nil {
				a := &attempts{first: time.Now()}
				a.ctx, a.stop = context.WithCancel(d.ctx)
				dialing[address] = a
			}
			d.try(address, dialing[address])
		}
		all := len(missing) == 0 && d.metSeeds()
		silent := len(d.silentSeeds())
		d.post(protocol.Searched{All: all, Refused: d.refused(silent), Silent: silent, Seeking: d.seeking()})
		select {
		case <-tick.C:
		case <-d.membersChanged: // Until the core hears that the search is over, a new node could unite the cluster with another.
		case <-d.ctx.Done():
			return
		}
	}
}

// try begins another attempt at an address, if that is due.
func (d *dialer) try(address string, a *attempts) {
	now := time.Now()
	if d.streamless() || d.nonMembers.at(address) {
		a.first = now
		return
	}
	if now.Sub(a.last) < dialPause(now.Sub(a.first), !d.Synced() || d.gossips(address)) {
		return
	}
	if a.running.Load() < mostAttempts && !d.transport.Opening(address) {
		a.last = now
		a.running.Add(1)
		d.wg.Go(func() { defer a.running.Add(-1); d.dial(a.ctx, address) })
	}
}

// dialPause returns the least time between attempts at an address that has been
// missing for so long. Long pauses delay nobody: a member that is back dials by
// itself. If instead the network was cut, one side is not synced, and is eager.
func dialPause(missing time.Duration, eager bool) time.Duration {
	if missing < slowerEvery {
		return 0
	}
	pauses := retry.Backoff{Min: dialEvery, Max: dialMost}
	if eager {
		pauses.Max = dialEager
	}
	return pauses.After(int(missing / slowerEvery))
}

// gossips reports whether memberlist has the node at an address as alive.
func (d *dialer) gossips(address string) bool {
	m := d.memberlist.Load()
	return m != nil && slices.ContainsFunc(m.nodes(), func(h protocol.Hello) bool { return h.Address == address })
}

// attempts has the attempts under way at one address. If the first packet of an
// attempt is lost, it takes a second to notice. The next attempt begins without
// waiting for that. None begins while another has connected: on a busy node, each
// further handshake would slow the others down, until none ends within dialLimit.
type attempts struct {
	ctx     context.Context
	stop    context.CancelFunc
	running atomic.Int32

	first, last time.Time // when the address went missing, and when the last attempt began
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
// only memberlist knows, and of the nodes that peers have introduced.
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
	if toMeet := d.toMeet.Load(); toMeet != nil {
		for _, c := range *toMeet {
			add(c.Address)
		}
	}
	if m := d.memberlist.Load(); m != nil {
		for _, h := range m.nodes() {
			if h.Node != self && !d.refusals.has(h.Node) {
				add(h.Address)
			}
		}
	}
	return list
}
