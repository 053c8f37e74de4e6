package link

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// steady is how long a connection must have lasted for its end not to count as one more
// failure in a row.
const steady = 5 * time.Second

// LeafSetup is what a [Leaf] needs.
type LeafSetup struct {
	Self
	Options ParentOptions
	File    string // keeps the cluster and the rights; "": there is no disk
	Process string // the file that keeps the ID of the last process; likewise
	Tokens  string // the file that keeps the successors of the token; likewise
	Handler Handler
	Synced  func() bool
	Starves func() bool   // reports whether the parent renews no lease, whatever it says of itself; nil: never
	Report  func() Report // called every few seconds, and while somebody looks at the fleet
	CutOff  func()        // called after each attempt that has left the leaf without a parent; nil: nobody is told
	Logger  *slog.Logger
}

// A Leaf keeps a connection to one of its parents.
type Leaf struct {
	setup      LeafSetup
	self       hop
	former     string // the ID of the last process with this disk
	started    time.Time
	below      atomic.Pointer[Parent] // nil: it is no parent
	targets    atomic.Int64           // how many addresses the last search had
	lastTrip   atomic.Int64           // see trip
	dialTCP    dialer
	names      outbound.Names
	connects   atomic.Uint64
	distrusted sync.Map      // the entries of parent.address whose certificate was wrong at the last try
	toMember   atomic.Int64  // see RoundTrip
	wake       chan struct{} // ends a pause
	ctx        context.Context
	stop       context.CancelFunc
	wg         sync.WaitGroup

	successors successors

	mu       sync.Mutex // protects the fields below
	options  ParentOptions
	cluster  []string // see cluster_ids.go; none: it has never had a parent
	rights   *Rights  // of the last connection
	current  *uplink  // nil: there is none
	waitsFor []hop    // the chain of a parent that has never reached a cluster either
	since    time.Time
	problem  string // why there is no connection

	trustedFile string                           // parent.ca, at the last dial
	trusted     *certs.Renewable[*x509.CertPool] // its content
}

// A memory is what a leaf keeps on disk.
type memory struct {
	Cluster []string    `json:"cluster"`
	Rights  savedRights `json:"rights"`
}

// NewLeaf reads the leaf's file. It does not dial before Open.
func NewLeaf(o LeafSetup) (*Leaf, error) {
	var m memory
	if err := load(o.File, &m); err != nil {
		return nil, err
	}
	rights, err := m.Rights.parse()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.File, err)
	}
	l := &Leaf{
		setup: o, self: hop{rand.Text(), o.Name}, wake: make(chan struct{}, 1), dialTCP: new(net.Dialer).DialContext,
		options: o.Options, cluster: m.Cluster, rights: &rights, since: time.Now(), problem: "it is being dialled",
	}
	l.started = time.Now()
	_ = load(o.Process, &l.former) // without it, the members know the leaf by its name
	l.successors.file, l.successors.log = o.Tokens, o.Logger
	l.successors.load()
	l.ctx, l.stop = context.WithCancel(context.Background())
	return l, nil
}

// Open begins to dial.
func (l *Leaf) Open() {
	save(l.setup.Process, l.self.ID, l.setup.Logger)
	l.wg.Go(l.run)
}

// Close delivers the frames that wait and a farewell, and waits for the call of Ended. A parent
// that does not read holds it up for little more than a second.
func (l *Leaf) Close() {
	l.stop()
	l.wg.Wait()
}

// SetOptions applies a reload. The leaf connects again if its options or its token are
// not those of its connection.
func (l *Leaf) SetOptions(o ParentOptions) {
	l.mu.Lock()
	l.options = o
	l.mu.Unlock()
	l.closeIfOutdated()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// closeIfOutdated ends a connection that was dialled with other options or another token.
func (l *Leaf) closeIfOutdated() {
	l.mu.Lock()
	o, u := l.options, l.current
	l.mu.Unlock()
	if u == nil {
		return
	}
	if token, err := o.token(); !reflect.DeepEqual(u.from.options, o) || err == nil && token != u.token {
		u.conn.Close(errors.New("the leaf's section parent or its token has changed"))
	}
}

// Connects returns how many connections the leaf has had.
func (l *Leaf) Connects() uint64 { return l.connects.Load() }

func (l *Leaf) run() {
	pauses := retry.Backoff{Min: 250 * time.Millisecond, Max: 4 * time.Second, Jitter: 0.9}
	failures := -1
	pause := func() time.Duration {
		if failures++; failures == 0 {
			return 0
		}
		return pauses.After(failures)
	}
	for w := (goal{wanted: (*offer).isGood, settles: true, stagger: stagger}); l.ctx.Err() == nil; {
		for next := l.seek(l.ctx, w, pause, l.failed); next != nil; {
			began := time.Now()
			w.last = next.target
			var err error
			if next, err = l.use(next); time.Since(began) >= steady {
				failures = 0
			}
			if next == nil {
				l.failed(err)
			}
		}
	}
}

// failed notes why there is no connection, and logs it if that is new.
func (l *Leaf) failed(err error) {
	l.mu.Lock()
	known := l.problem == err.Error()
	l.problem = err.Error()
	l.mu.Unlock()
	if !known && l.ctx.Err() == nil {
		l.setup.Logger.Warn("no parent", "because", err)
	}
	if l.setup.CutOff != nil && l.ctx.Err() == nil {
		l.setup.CutOff()
	}
}

// admits returns why a parent in this place will not do for a leaf.
func (p place) admits(leaf hop) error {
	if i := slices.Index(p.Chain, leaf); i >= 0 {
		ring := append(names(p.Chain[i:]), leaf.Name)
		slices.Reverse(ring)
		return fmt.Errorf("a ring of leaves (%s); one of them needs a member in parent.address", strings.Join(ring, " follows "))
	}
	if len(p.Chain) > MaxDepth {
		return fmt.Errorf("at most %d leaves may be in a row, and it is the last of them (%s); use a parent further up", MaxDepth, strings.Join(names(p.Chain), ", "))
	}
	return nil
}

// judge returns why a parent in this place will not do.
func (l *Leaf) judge(at place) error {
	if err := at.admits(l.self); err != nil {
		return err
	}
	return nil
}

// remember takes over the cluster and the rights of a connection.
func (l *Leaf) remember(at place, rights *Rights) (cluster string) {
	l.mu.Lock()
	was := memory{l.cluster, l.rights.saved()}
	is := memory{mergeIDs(l.cluster, at.Cluster), rights.saved()}
	if l.cluster = is.Cluster; !reflect.DeepEqual(was.Rights, is.Rights) {
		l.rights = rights
	}
	l.mu.Unlock()
	if !reflect.DeepEqual(was, is) {
		save(l.setup.File, is, l.setup.Logger)
	}
	return is.Cluster[0]
}

// place returns what this leaf's own leaves are told, and its rights.
func (l *Leaf) place() (place, *Rights) {
	synced := l.setup.Synced()
	l.mu.Lock()
	defer l.mu.Unlock()
	at := place{Cluster: l.cluster, CutOff: l.self.Name}
	if l.current != nil {
		above := l.current.place.Load()
		at.Chain, at.Good, at.CutOff = above.Chain, above.Good && synced, above.CutOff
	} else if len(l.cluster) == 0 {
		at.Chain = l.waitsFor
	}
	at.Chain = append(slices.Clone(at.Chain), l.self)
	return at, l.rights
}

// Status returns the state of the connection, but for the delay of invalidations.
func (l *Leaf) Status() registry.ParentStatus {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := registry.ParentStatus{SinceMS: time.Since(l.since).Milliseconds(), Problem: l.problem}
	if len(l.cluster) > 0 {
		s.Cluster = l.cluster[0]
	}
	if u := l.current; u != nil {
		peer, at := u.conn.Peer(), u.place.Load()
		s.Connected, s.Name, s.Address, s.Version, s.Token = true, peer.Name, peer.Address, peer.Version, u.conn.Rights().Token
		s.Chain, s.RoundTripMS = names(at.Chain), milliseconds(time.Duration(u.roundTrip.Load()))
		if at.CutOff != "" {
			s.Problem = "it is not synced, because " + at.CutOff + " has no connection to the members; run `edgecache doctor` on " + at.CutOff
		} else if !at.Good {
			s.Problem = "it is not synced, or stops"
		}
	}
	return s
}
