package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/boottime"
	"github.com/edgecache/edgecache/registry"
)

// A Node is this node's part in the cluster. It implements cache.Members. What
// only one goroutine uses is in its [driver].
type Node struct {
	opts    Options
	log     *slog.Logger
	local   Local
	start   time.Time
	journal journal

	transport        *transport.Transport
	memberlist       atomic.Pointer[memberlistNode] // nil: there is none
	memberlistChange sync.Mutex                     // held while memberlist is closed or replaced
	address          address
	keys             *keyring.Ring
	keyringAsks      keyringAsks
	calls            calls
	agreed           *keyring.Agreed // nil: memberlist has the keys of keys, or none

	hellos  atomic.Uint64 // how many this node has said
	events  chan driverEvent
	members members
	peers   *peers
	owners  owners
	synced  atomic.Int64 // until when the node is synced, in the core's time; see Synced
	delays  delays

	seeds  []*seed                            // one for each address of gossip.join
	toMeet atomic.Pointer[[]protocol.Contact] // see [protocol.Core.ToMeet]

	membersChanged chan struct{} // wakes the dialer; it has room for one

	expects    atomic.Int64 // see [protocol.Core.Expects]
	nonMembers nonMembers
	outdated   outdated
	union      union
	refusals   refusals
	unreached  unreached
	problems   atomic.Pointer[problems]

	predecessors atomic.Pointer[registry.Fault] // see notePredecessors; nil: there are none

	left chan protocol.Left // the result of Leave

	driven     atomic.Bool // the driver has been started
	isolated   atomic.Bool // the node talks to nobody, see Isolate
	streamsCut atomic.Bool // the node has no streams, but still has its memberlist; for tests

	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup
}

// New returns a node that uses the journal in its options. It opens no sockets.
func New(o Options) (*Node, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	n := &Node{opts: o, log: o.Logger, start: time.Now(), journal: journal{o.Log, o.Logger},
		events: make(chan driverEvent, eventsQueued), peers: newPeers(), left: make(chan protocol.Left, 1)}
	for _, address := range o.Join {
		n.seeds = append(n.seeds, &seed{address: address})
	}
	n.address.streamOpened = make(chan struct{}, 1)
	n.membersChanged = make(chan struct{}, 1)
	n.ctx, n.stop = context.WithCancel(context.Background())
	return n, nil
}

// Open joins the cluster. Invalidations and records from peers go to local.
func (n *Node) Open(local Local) error {
	n.local = local
	var err error
	if n.keys, err = keyring.Open(n.opts.SecretFile, n.opts.KeptKeys, n.log); err != nil {
		return fmt.Errorf("gossip.secret_file: %w", err)
	}
	if n.opts.AgreesOnKey() {
		if n.agreed, err = keyring.NewAgreed(); err != nil {
			return fmt.Errorf("gossip: %w", err)
		}
	}
	n.transport, err = transport.New(transport.Options{
		Listen: n.opts.PeerListen, Label: n.opts.Label, Insecure: n.opts.Insecure, Logger: n.log,
		TLS:  transport.TLS(n.opts.TLS),
		Keys: n.keys.Keys, Hello: n.sayHello, Guests: n.opts.Guests, Unattached: n.members.noneCounts,
		Opened: n.streamOpened, Received: n.received, Overflowed: n.overflowed, Closed: n.streamClosed,
	})
	if err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	if err := n.transport.Open(); err != nil {
		return fmt.Errorf("gossip.peer_listen: %w", err)
	}
	d := newDriver(n)
	d.loadSilence()
	n.guessAddress()
	d.takeOwnID()
	n.log.Info("gossip: peers reach this node", "at", n.reachedAt())
	if err := d.begin(); err != nil {
		return err
	}
	if err := n.startMemberlist(); err != nil {
		return fmt.Errorf("gossip.listen: %w", err)
	}
	n.wg.Go(d.drive)
	n.driven.Store(true)
	n.wg.Go(n.followAddress)
	(&dialer{Node: n}).start()
	n.wg.Go(func() { n.keys.Watch(n.ctx) })
	return nil
}

// Close ends the node without leaving the cluster. It says goodbye to the members,
// whose writes then do not wait for it.
func (n *Node) Close() error {
	if n.driven.Load() {
		n.onDriver((*driver).end)
		<-n.ctx.Done()
	}
	n.stop()
	err := n.closeMemberlist()
	if n.transport != nil {
		err = errors.Join(err, n.transport.Close())
	}
	n.wg.Wait()
	return err
}

// now returns the core's time.
func (n *Node) now() protocol.Time {
	if boot, ok := boottime.Now(); ok {
		return protocol.Time(boot)
	}
	return protocol.Time(time.Since(n.start)) + 1
}

// Synced reports whether the node has everything that a majority had confirmed
// four seconds ago.
func (n *Node) Synced() bool { return int64(n.now()) < n.synced.Load() }

// hello returns what this node says of itself to peers.
func (n *Node) hello() protocol.Hello {
	return protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: n.self(),
		Epoch: n.journal.Epoch(), Name: n.opts.Name, Address: n.reachedAt(),
		Gossip: n.GossipAddress(), Zone: n.opts.Zone, Version: n.opts.Version}
}

// reachedAt returns the host:port at which peers reach this node.
func (n *Node) reachedAt() string {
	if n.opts.Advertise != "" {
		return n.opts.Advertise
	}
	return withHost(n.transport.Addr(), n.address.host())
}

func (n *Node) sayHello() []byte {
	h := n.hello()
	h.Number = n.hellos.Add(1)
	return protocol.AppendHello(nil, h)
}

// Address returns the host:port at which this node listens for streams.
func (n *Node) Address() string { return n.transport.Addr().String() }

// CertificateEnd returns when the certificate in gossip.tls ends; zero: there is
// none.
func (n *Node) CertificateEnd() time.Time { return n.transport.CertificateEnd() }

// self returns the id of this node. The id may change while the node runs.
func (n *Node) self() protocol.NodeID { return n.journal.self() }
