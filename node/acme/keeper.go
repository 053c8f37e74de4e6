package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
)

// compareEvery is how often a member that lacks a certificate asks whether the others have one.
const compareEvery = 2 * time.Second

// A Setup is what a keeper needs.
type Setup struct {
	Options         // valid ones
	Dir     string  // has the certificates and the account; it is made with the first order
	Cluster Cluster // nil: the node is alone
	Logger  *slog.Logger
}

// A Domain is a name for which the node needs a certificate.
type Domain struct {
	Name   string // in lower case
	Listen string // the address at which the node answers the challenges, with [Keeper.Response]
}

// A Keeper has the certificates of a node's domains, and renews them.
type Keeper struct {
	setup      Setup
	open       func() issuer
	challenges *challenges
	turn       chan struct{}                      // is full during an order
	domains    atomic.Pointer[map[string]*domain] // changes under mu
	behind     atomic.Bool                        // another member was ahead at the last comparison, or may be before the first
	running    sync.WaitGroup

	mu            sync.Mutex         // lets one change of the domains run at a time, and protects the fields below
	issuer        issuer             // nil until the first domain comes, and constant from then on
	stopComparing context.CancelFunc // nil until a member has its first domain
}

// New returns a keeper without domains. The caller must close it.
func New(s Setup) (*Keeper, error) {
	roots, err := s.roots(s.Logger)
	if err != nil {
		return nil, fmt.Errorf("acme.%w", err)
	}
	k := &Keeper{setup: s, turn: make(chan struct{}, 1), open: func() issuer { return openAuthority(s.Options, roots, s.Dir) }}
	k.challenges = &challenges{cluster: s.Cluster, started: time.Now(), members: map[uint64]challenge{}}
	k.domains.Store(&map[string]*domain{})
	k.behind.Store(s.Cluster != nil)
	return k, nil
}

// Keep makes these the node's domains. It returns when their stored certificates are in use, and orders
// the others in the background. A domain whose last order has failed is tried again now, if the limits allow.
// The files of other domains stay, so a domain that returns needs no order.
func (k *Keeper) Keep(domains []Domain) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, next := *k.domains.Load(), map[string]*domain{}
	for _, wanted := range domains {
		d := before[wanted.Name]
		if d == nil {
			next[wanted.Name] = k.startLocked(wanted)
			continue
		}
		next[wanted.Name] = d
		d.listen.Store(&wanted.Listen)
		select {
		case d.wake <- struct{}{}:
		default:
		}
	}
	k.domains.Store(&next)
	if _, lacking := k.served(); len(lacking) == 0 { // or a reload that adds a domain would make all members unready at once
		k.behind.Store(false)
	}
	if k.setup.Cluster != nil && len(next) > 0 && k.stopComparing == nil {
		ctx, stop := context.WithCancel(context.Background())
		k.stopComparing = stop
		k.running.Go(func() { k.compare(ctx) })
	}
	for name, d := range before {
		if next[name] == nil {
			d.stop()
		}
	}
}

func (k *Keeper) startLocked(wanted Domain) *domain {
	if k.issuer == nil {
		k.issuer = k.open()
	}
	ctx, stop := context.WithCancel(context.Background())
	d := &domain{keeper: k, name: wanted.Name, stop: stop, wake: make(chan struct{}, 1)}
	d.listen.Store(&wanted.Listen)
	d.read()
	k.running.Go(func() { d.run(ctx) })
	return d
}

// Close ends the orders under way. Keep must not be called afterwards.
func (k *Keeper) Close() {
	k.Keep(nil)
	if k.stopComparing != nil {
		k.stopComparing()
	}
	k.running.Wait()
	if k.issuer != nil {
		k.issuer.close()
	}
}

// Certificate returns that of a domain, or nil. Nobody may change it.
func (k *Keeper) Certificate(name string) *tls.Certificate {
	if d := (*k.domains.Load())[name]; d != nil {
		if c := d.shown.Load(); c != nil {
			return &c.Certificate
		}
	}
	return nil
}

// FirstEnd returns when the first of the certificates ends; zero: there is none.
func (k *Keeper) FirstEnd() (first time.Time) {
	for _, d := range *k.domains.Load() {
		if c := d.shown.Load(); c != nil && (first.IsZero() || c.Leaf.NotAfter.Before(first)) {
			first = c.Leaf.NotAfter
		}
	}
	return first
}

// Response returns what the authority must get for the token of a challenge, or "" if no member has that
// challenge. A member that has just started waits a few seconds to be told.
func (k *Keeper) Response(ctx context.Context, token string) string {
	return k.challenges.await(ctx, token)
}

// Answer serves the call of another member. It returns nil if the call is of another kind.
func (k *Keeper) Answer(from uint64, request []byte) []byte {
	var c call
	if !decode(request, &c) {
		return nil
	}
	if c.Challenge.Token != "" {
		k.challenges.note(from, c.Challenge)
	}
	d := (*k.domains.Load())[c.Domain]
	return encode(reply{HasCertificate: d != nil && d.isServed()})
}

// IsBehind reports whether clients fare better at another member, which has all valid certificates that this one has,
// and a further one. So some member is never behind, and a load balancer can bring it the challenges of all.
func (k *Keeper) IsBehind() bool {
	_, lacking := k.served()
	return k.behind.Load() && len(lacking) > 0
}

// served returns the domains that have a valid certificate, and the others.
func (k *Keeper) served() (served, lacking []string) {
	for name, d := range *k.domains.Load() {
		if d.isServed() {
			served = append(served, name)
		} else {
			lacking = append(lacking, name)
		}
	}
	return served, lacking
}

// compare keeps k.behind up to date, because other members get certificates, and fail.
func (k *Keeper) compare(ctx context.Context) {
	k.challenges.awaitMembers(ctx)
	for {
		k.behind.Store(k.isAnyAhead(ctx))
		if retry.Sleep(ctx, compareEvery) != nil {
			return
		}
	}
}

// isAnyAhead asks the other members what [Keeper.IsBehind] reports. It makes no call while no certificate is lacking.
func (k *Keeper) isAnyAhead(ctx context.Context) bool {
	served, lacking := k.served()
	var ahead []uint64
	for _, name := range lacking {
		ahead = append(ahead, k.challenges.callAll(ctx, call{Domain: name})...)
	}
	for i := 0; i < len(served) && len(ahead) > 0; i++ {
		holders := k.challenges.callAll(ctx, call{Domain: served[i]})
		ahead = slices.DeleteFunc(ahead, func(member uint64) bool { return !slices.Contains(holders, member) })
	}
	return len(ahead) > 0
}

// Faults returns one for each domain whose certificate is missing or ends soon.
func (k *Keeper) Faults(now time.Time) (faults []fault.Fault) {
	domains := *k.domains.Load()
	for _, name := range slices.Sorted(maps.Keys(domains)) {
		if f, ok := domains[name].fault(now); ok {
			faults = append(faults, f)
		}
	}
	return faults
}
