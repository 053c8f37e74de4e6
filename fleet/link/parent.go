package link

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/registry"
)

const (
	tickEvery   = 500 * time.Millisecond
	sweepEvery  = 10 // ticks
	leafSilence = 3  // sweeps without a byte, after which a leaf counts as gone
)

// Members are the other members of a parent's cluster.
type Members interface {
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
	Synced() bool
}

// Self is what a node says of itself.
type Self struct{ Name, Version, Zone string }

// A Policy says which leaves a parent takes.
type Policy struct {
	LeavesOptions
	Loopback bool // only this machine reaches the port
}

// ParentSetup is what a [Parent] needs.
type ParentSetup struct {
	Self
	Policy    Policy // its Listen and TLS count for the parent's whole life
	Handler   Handler
	Admit     func(from netip.Addr, token string) (*access.Pass, error)
	Rotations Rotations // nil: no token is ever replaced
	Draining  func() bool
	Shunned   func() bool // leaves should prefer another parent, whose answers are better; nil: never
	Logger    *slog.Logger

	// A member has the first two, and a leaf the third.
	Members Members
	File    string // keeps the IDs of the cluster
	Above   *Leaf

	Roster string        // the file in which a member keeps its leaves; "": none
	Flags  func() string // what a command needs to reach this node; nil: nothing
}

// A Parent takes the connections of leaves.
type Parent struct {
	setup        ParentSetup
	self         hop
	ids          clusterIDs
	certificate  func() *tls.Certificate
	policy       atomic.Pointer[Policy]
	listener     net.Listener // nil: connections come through Serve
	server       *grpc.Server
	handover     handover
	greeters     greeters
	refusals     refusals
	fanOuts      fanOuts
	book         roster.Book
	copies       bookCopies
	saving       sync.Mutex // held while the book is written; protects the field below
	savedVersion uint64
	ctx          context.Context
	stop         context.CancelFunc
	wg           sync.WaitGroup // added to under mu or by what it counts, and never once closed is set

	mu       sync.Mutex // protects the fields below
	closed   bool
	sessions map[leafID][]*session
	byToken  map[string]int // leaves
}

// OpenParent starts a parent. It listens only if the policy has an address.
func OpenParent(o ParentSetup) (*Parent, error) {
	p := &Parent{
		setup: o, self: hop{rand.Text(), o.Name}, ids: clusterIDs{file: o.File, log: o.Logger},
		sessions: map[leafID][]*session{}, byToken: map[string]int{},
	}
	p.policy.Store(&o.Policy)
	p.refusals.lines, p.refusals.strangers = rate.NewLimiter(0.1, 10), rate.NewLimiter(0.1, 10)
	p.copies.of = map[uint64]*bookCopy{}
	p.loadRoster()
	if err := errors.Join(load(o.File, &p.ids.ids), p.loadCertificate(o.Policy.TLS)); err != nil {
		return nil, err
	}
	if o.Policy.Listen != "" {
		var err error
		if p.listener, err = net.Listen("tcp", o.Policy.Listen); err != nil {
			return nil, fmt.Errorf("leaves.listen: %w", err)
		}
	}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.server, p.handover = newServer(p.serveStream), handover{make(chan net.Conn), p.ctx}
	p.wg.Go(func() { _ = p.server.Serve(p.handover) }) // it fails only when the parent closes
	p.wg.Go(p.watch)
	p.wg.Go(p.keepRoster)
	if p.listener != nil {
		p.wg.Go(p.accept)
	}
	if o.Above != nil {
		o.Above.below.Store(p)
	}
	return p, nil
}

func (p *Parent) loadCertificate(files TLS) error {
	if files == (TLS{}) {
		own, err := certs.SelfSigned()
		p.certificate = func() *tls.Certificate { return &own }
		return err
	}
	r, err := certs.Load(certs.Options{Cert: files.Cert, Key: files.Key, Logger: p.setup.Logger})
	if err != nil {
		return fmt.Errorf("leaves.%w", err)
	}
	p.certificate = func() *tls.Certificate { return &r.Current().Certificate }
	return nil
}

// CertificateEnd returns when the certificate that leaves are shown ends; zero: there
// is none but the one that the process made for itself.
func (p *Parent) CertificateEnd() time.Time {
	if p.setup.Policy.TLS == (TLS{}) {
		return time.Time{}
	}
	return p.certificate().Leaf.NotAfter
}

// Addr returns the address of the parent's own listener, or "".
func (p *Parent) Addr() string {
	if p.listener == nil {
		return ""
	}
	return p.listener.Addr().String()
}

func (p *Parent) accept() {
	for failures := 0; ; {
		raw, err := p.listener.Accept()
		if err == nil {
			failures = 0
			p.Serve(raw)
			continue
		}
		failures++ // most likely there are no file descriptors left
		if retry.Sleep(p.ctx, retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}.After(failures)) != nil {
			return
		}
	}
}

// Close ends all connections, and waits for their calls of Ended.
func (p *Parent) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.stop()
	if p.listener != nil {
		p.listener.Close()
	}
	p.server.Stop()
	p.wg.Wait()
	p.saveRoster(true)
}

// SetPolicy applies a policy, also to the leaves that are connected. Lower limits
// count only for new ones.
func (p *Parent) SetPolicy(policy Policy) {
	p.policy.Store(&policy)
	for _, s := range p.connected() {
		if err := policy.allows(s.pass); err != nil {
			s.conn.Close(err)
		}
	}
}

// allows returns why a leaf with a valid token is not taken. The leaf is told.
func (o *Policy) allows(pass *access.Pass) error {
	switch {
	case o.Max == 0:
		return errors.New("it takes no leaves, since its leaves.max is 0; raise that and run `edgecache reload` on the parent, or take it out of parent.address")
	case pass.Anonymous && !o.Loopback && !o.Insecure:
		return errors.New("it has no http.tokens, and takes no leaves without them; add a token there, or set leaves.insecure")
	case pass.Anonymous:
	case !o.Admits(pass.Token):
		return fmt.Errorf("token %s is not among its leaves.tokens; add it there and run `edgecache reload` on the parent, or give the leaf one of those tokens", pass.Token)
	}
	return nil
}

// connected returns the sessions that have a stream.
func (p *Parent) connected() (list []*session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, sessions := range p.sessions {
		list = append(list, sessions...)
	}
	return slices.DeleteFunc(list, func(s *session) bool { return s.conn == nil })
}

// Status counts the leaves that are connected, and the refused ones apart from strangers.
func (p *Parent) Status() registry.LeavesStatus {
	status := registry.LeavesStatus{Limit: p.policy.Load().Max}
	for _, s := range p.connected() {
		status.Connected++
		if s.said.Load().Synced {
			status.Synced++
		}
	}
	for _, r := range p.refusals.rows.Rows() {
		if r.Known {
			status.Refused, status.Reason = status.Refused+1, cmp.Or(status.Reason, r.Reason)
		}
	}
	return status
}

// place returns where this node is in the fleet, and the rights beyond which its leaves
// must not go. These are nil on a member, and stay the same pointer until they change.
func (p *Parent) place() (at place, most *Rights) {
	if above := p.setup.Above; above != nil {
		at, most = above.place()
	} else {
		synced := p.setup.Members.Synced()
		at = place{Cluster: p.ids.shown(synced), Chain: []hop{p.self}, Good: synced}
	}
	shunned := p.setup.Shunned != nil && p.setup.Shunned()
	at.Good = at.Good && !p.setup.Draining() && !shunned
	return at, most
}

// watch has the one timer for all connections.
func (p *Parent) watch() {
	var told place
	var rights *Rights
	var spreader spreader
	for tick := 1; retry.Sleep(p.ctx, tickEvery) == nil; tick++ {
		at, most := p.place()
		if sweep := tick%sweepEvery == 0; sweep || !at.equal(told) || most != rights {
			for _, s := range p.connected() {
				s.follow(&at, most)
				if sweep && s.quiet.tick(&s.socket.reads) >= leafSilence {
					s.conn.cut(errSilent)
				}
			}
			told, rights = at, most
		}
		if tick%sweepEvery == 0 && at.Good {
			spreader.sweep(p.connected(), p.members())
		}
	}
}

// Answer serves the call of another member. It returns nil if the call is not for
// this package.
func (p *Parent) Answer(ctx context.Context, request []byte) []byte {
	if rest, ok := bytes.CutPrefix(request, []byte{callkind.Roster}); ok {
		var call rosterCall
		_ = json.Unmarshal(rest, &call) // what is left of it still has an answer
		return withJSON(nil, p.answerRoster(call))
	}
	if rest, ok := bytes.CutPrefix(request, []byte{callkind.View}); ok {
		return p.answerQuestion(ctx, nil, rest)
	}
	return nil
}
