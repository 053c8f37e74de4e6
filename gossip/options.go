package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// Options configure a Node. The tagged fields are the section `gossip` of the
// configuration. The program that makes the node sets the others.
type Options struct {
	PeerListen string            `yaml:"peer_listen"` // host:port at which the node listens for streams
	Advertise  string            `yaml:"advertise"`   // host:port at which others reach PeerListen; "": see chooseHost
	Listen     string            `yaml:"listen"`      // host:port of memberlist, UDP and TCP; "": there is none
	Join       []string          `yaml:"join"`        // host:port of peers; a host is looked up again at each try, and may have several addresses
	Label      string            `yaml:"label"`       // nodes with another label are ignored
	SecretFile string            `yaml:"secret_file"` // has one key a line, the one in use first
	TLS        TLS               `yaml:"tls"`
	Unsynced   registry.Unsynced `yaml:"unsynced"`
	Forget     time.Duration     `yaml:"forget"`      // a member that is silent for so long is forgotten; 0: never
	RaiseEvery time.Duration     `yaml:"raise_every"` // the least time between invalidations of everything, which replace missed ones
	Lease      time.Duration     `yaml:"lease"`       // how long a leaf is synced without news; the Follower applies it
	Insecure   bool              `yaml:"insecure"`    // allow peers off loopback even without a secret and TLS

	Expect           int  `yaml:"expect"`             // a new cluster begins only once so many nodes have met; 0: once they outnumber the silent addresses of Join
	LeaveOnTerminate bool `yaml:"leave_on_terminate"` // the program calls [Node.LeaveUnlessLast] before it ends

	Name       string        `yaml:"-"` // the node's name
	Zone       string        `yaml:"-"`
	Version    string        `yaml:"-"`
	ReadyAfter time.Duration `yaml:"-"` // so long a new cluster waits for all addresses of Join
	KeptKeys   string        `yaml:"-"` // the file for changed keys if SecretFile cannot be written; "": none
	Flags      func() string `yaml:"-"` // what commands in advice need to reach this node, after a space; nil: nothing
	Log        Log           `yaml:"-"`
	Follower   Follower      `yaml:"-"` // nil: the node has no leaves
	Logger     *slog.Logger  `yaml:"-"` // nil: discard

	Guests transport.Guests `yaml:"-"` // who else connects to PeerListen
}

// TLS names the files for mutual TLS between peers. Without them each node
// makes its own certificate, and only the secret proves who a peer is.
type TLS struct {
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
	CA   string `yaml:"ca"`
}

// Log is the part of the journal that this package uses.
type Log interface {
	Node() uint64
	Epoch() uint64
	Epochs(yield func(registry.EpochState) bool) error
	Range(origin, epoch, from uint64, yield func(seq uint64, raw []byte) bool) error
	Truncate(origin, epoch, below uint64) error
	Raise(m registry.Mode, a registry.Applied, instead []registry.EpochState) error
	Issue(ctx context.Context, position uint64, encode func(origin, epoch, seq uint64) []byte) (raw []byte, err error)
	Members() []byte
	SetMembers(members []byte) error
	Renew(identity bool) error
	StateOf(id registry.EpochID) (registry.EpochState, bool)
	DropEpochs(list []registry.EpochState) error
	// Identity and SetIdentity keep texts by name. The names of this package begin with a slash.
	Identity(name string) (string, error)
	SetIdentity(name, text string) error
}

// Local is the part of the cache that this package uses.
type Local interface {
	Receive(list []registry.Received) (log func(ctx context.Context) error)
	RaiseAll(m registry.Mode) registry.Applied
	Hint(inv *registry.Invalidation)
	Before(list []registry.EpochState)
	DropEpochs(list []registry.EpochState)

	// BeganOn returns the position at which a peer's copy counts as fetched. Each stream has a memo.
	BeganOn(memo *uint64, upto func(origin, epoch uint64) uint64) (began registry.Position, ok bool)
	Copy(a registry.Ask) (cp registry.Copy, ok bool)
	// Lacks reports whether Copy would surely find nothing, even after Recall or Fill. It must not wait.
	Lacks(a registry.Ask) bool
	// Recall reads an entry from disk, which Copy then sees until ctx ends.
	Recall(ctx context.Context, a registry.Ask)
	Fill(ctx context.Context, a registry.Ask) bool
	// FillOrFail is Fill, and also says how an origin has failed.
	FillOrFail(ctx context.Context, a registry.Ask) (bool, registry.OriginFailure)
	Offer(cp registry.Copy, source string, began registry.Position)
	// MostSending bounds the memory of the responses that wait on one stream.
	MostSending() int
	// OpenBody returns a body to which a record refers. Closing it ends a Read.
	OpenBody(key registry.Key, id string, offset int64) (io.ReadCloser, error)

	// TakeOffers answers a member that offers responses of which this node is a replica.
	TakeOffers(ctx context.Context, member uint64, offers []byte) []byte
	// TakeParcels is TakeOffers for offers with copies. These count as fetched at began, and their ages hold for a time at or after read.
	TakeParcels(ctx context.Context, member uint64, offers []byte, began registry.Position, read time.Time) []byte

	FillList(ctx context.Context, r ownership.ListRequest)
	// CopyList, WatchFor and NoteWatchLeases must not wait.
	CopyList(r ownership.ListRequest) (list ownership.List, ok bool)
	WatchFor(r ownership.Request) ownership.Reply
	NoteWatchLeases(member uint64, r ownership.Reply)
}

// Defaults returns the default configuration.
func Defaults() Options {
	return Options{Unsynced: registry.UnsyncedServeStale, Forget: 72 * time.Hour, RaiseEvery: time.Second, Lease: time.Duration(protocol.DefaultLease)}
}

// WithListeners returns o with defaults for the listeners that it does not
// name. On loopback memberlist gets any free port, since peers are told which one
// it is.
func (o Options) WithListeners() Options {
	o.PeerListen = cmp.Or(o.PeerListen, ":7402")
	host, _, err := net.SplitHostPort(o.PeerListen)
	switch {
	case o.Listen != "" || err != nil:
	case transport.IsLoopback(host):
		o.Listen = net.JoinHostPort(host, "0")
	case o.protected():
		o.Listen = net.JoinHostPort(host, "7403")
	}
	return o
}

// protected reports whether the node may listen beyond the loopback.
func (o Options) protected() bool { return o.SecretFile != "" || o.TLS != (TLS{}) || o.Insecure }

// AgreesOnKey reports whether the members agree on the key of memberlist over
// their streams, because they have certificates and no secret_file.
func (o Options) AgreesOnKey() bool { return o.SecretFile == "" && o.TLS != (TLS{}) }

// leastForget is longer than a node needs to restart.
const leastForget = 10 * time.Second

const leastRaise = 100 * time.Millisecond

// Validate returns all mistakes in the tagged fields at once. Each begins with
// the key of its field.
func (o Options) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	host, _, err := net.SplitHostPort(o.PeerListen)
	if err != nil {
		bad("peer_listen: %q: host:port expected, for example :7402", o.PeerListen)
	} else if !o.protected() && !transport.IsLoopback(host) {
		bad("peer_listen: %s can be reached from other machines: set secret_file or tls, or insecure: true", o.PeerListen)
	}
	if host, _, err := net.SplitHostPort(o.Listen); o.Listen != "" && err != nil {
		bad("listen: %q: host:port expected, for example :7403", o.Listen)
	} else if o.Listen != "" && !o.protected() && !transport.IsLoopback(host) {
		bad("listen: %s can be reached from other machines: set secret_file or tls, or insecure: true", o.Listen)
	}
	for i, address := range o.Join {
		if _, port, err := net.SplitHostPort(address); err != nil || port == "" {
			bad("join[%d]: %q: host:port of a peer expected, for example edge-1:7402", i, address)
		}
	}
	if o.Advertise != "" {
		if host, _, err := net.SplitHostPort(o.Advertise); err != nil || host == "" {
			bad("advertise: %q: host:port expected", o.Advertise)
		}
	}
	if n := o.TLS; (n.Cert == "" || n.Key == "" || n.CA == "") && n != (TLS{}) {
		bad("tls: cert, key and ca expected, all three")
	}
	switch o.Unsynced {
	case registry.UnsyncedServeStale, registry.UnsyncedRevalidate, registry.UnsyncedRefuse:
	default:
		bad("unsynced: %q: serve-stale, revalidate or refuse expected", o.Unsynced)
	}
	if o.RaiseEvery != 0 && (o.RaiseEvery < leastRaise || o.RaiseEvery > time.Minute) {
		bad("raise_every: %s: %s to 1m expected", o.RaiseEvery, leastRaise)
	}
	if least, most := time.Duration(protocol.LeastLease), time.Duration(protocol.MostLease); o.Lease != 0 && (o.Lease < least || o.Lease > most) {
		bad("lease: %s: %s to 5m expected", o.Lease, least)
	}
	if o.Forget != 0 && o.Forget < leastForget {
		bad("forget: %s: 0 or at least %s expected", o.Forget, leastForget)
	}
	if o.Expect < 0 {
		bad("expect: %d: the number of nodes that begin the cluster expected, or 0", o.Expect)
	}
	if _, err := keyring.FingerprintsIn(o.SecretFile); err != nil {
		bad("secret_file: %w", err)
	}
	return errors.Join(errs...)
}
