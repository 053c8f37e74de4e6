package tokens

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// The sections that have a list of tokens.
const (
	HTTP  = "http"
	Admin = "admin"
)

// A Token is an entry of the configuration.
type Token struct {
	Section, Name string
	SHA256        string // in lower case
	Rights        string // differs between tokens that allow different things
	Rules         bool   // it lets its holder take the steps of this package
	ForLeaves     bool
	SaveSuccessor bool // the disk keeps its successor, because leaves may come to this node with it
}

// Members are the other members of a node's cluster.
type Members interface {
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
	Synced() bool
}

// Options are what a [Keeper] needs.
type Options struct {
	Node    string
	File    string  // keeps the record; "": there is no disk
	Members Members // nil: the node is in no cluster
	Issued  bool    // the admin port also takes tokens of an issuer
	Flags   string  // with which a command reaches the node, each behind a space
	// Changed is called after the answers of the keeper have changed, by one goroutine at a time.
	Changed func()
	// Leaves returns the node's own leaves that have come with the token of this name.
	Leaves func(name string) []registry.TokenLeaf
	Logger *slog.Logger
}

// A Keeper has the record of one node.
type Keeper struct {
	options Options
	ids     sync.Map // id by hash, because it is slow to compute
	now     atomic.Pointer[state]
	// current is set once the node has compared its record with another member's. Until then, the
	// rotations on its disk may have ended, and a revoked secret must not fetch its successor.
	current atomic.Bool
	wake    chan struct{}
	stop    context.CancelFunc
	wg      sync.WaitGroup

	stepping sync.Mutex // held during a step, so that two rotations make one successor

	changing sync.Mutex // held while the state changes; protects the field below, and the file
	saved    record     // what the file has

	mu       sync.Mutex // protects the fields below
	heard    map[uint64]*heard
	reloaded time.Time         // when the tokens of a member have last changed while it ran
	findings map[uint64]string // by member; 0 is this one
}

// A state never changes.
type state struct {
	record     record
	configured []Token
	accepted   map[string]standing // by hash
	prints     map[string]print
}

// A standing is that of a secret that the node accepts.
type standing struct {
	old       bool   // the end of a rotation will revoke it
	successor string // "": there is none to hand over
}

// Load reads the record.
func Load(o Options, configured []Token) (*Keeper, error) {
	var r record
	text, err := os.ReadFile(o.File)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err == nil {
		err = r.check()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s says which tokens are rotated or revoked: %w; restore it, or delete it if other members can tell this node", o.File, err)
	}
	k := &Keeper{options: o, wake: make(chan struct{}, 1), stop: func() {}, heard: map[uint64]*heard{}}
	k.current.Store(o.Members == nil)
	k.use(r, configured)
	k.saved = r
	k.resave()
	return k, nil
}

// Open begins to talk to the other members.
func (k *Keeper) Open() {
	if k.options.Members != nil {
		var ctx context.Context
		ctx, k.stop = context.WithCancel(context.Background())
		k.wg.Go(func() { k.spread(ctx) })
	}
}

// Close waits for the calls that Open has begun.
func (k *Keeper) Close() {
	k.stop()
	k.wg.Wait()
}

// Configure applies a reload.
func (k *Keeper) Configure(configured []Token) {
	k.changing.Lock()
	defer k.changing.Unlock()
	if was := k.now.Load(); !slices.Equal(was.configured, configured) {
		k.mu.Lock()
		k.reloaded = time.Now()
		k.mu.Unlock()
		k.use(was.record, configured)
		k.resave()
	}
}

// resave applies the configuration to a file that another configuration or release has written.
func (k *Keeper) resave() {
	s := k.now.Load()
	if err := k.save(s.record, s.configured); err != nil {
		k.options.Logger.Warn("the file of rotated tokens is outdated, and may hold a secret that no leaf needs", "err", err)
	}
}

func (k *Keeper) use(r record, configured []Token) {
	was, s := k.now.Load(), &state{record: r, configured: configured, accepted: map[string]standing{}}
	if k.options.Members != nil {
		s.prints = k.printsOf(configured)
	}
	for _, t := range configured {
		hashes := k.inForce(r, t.SHA256)
		if len(hashes) == 0 && !k.wasRevoked(was, t) {
			k.options.Logger.Warn("a token of the configuration is revoked for good: remove its entry, or give it a new secret with edgecache token new", "token", t.Name, "list", t.Section+".tokens")
		}
		for i, hash := range hashes {
			s.accepted[hash] = standing{}
			if i < len(hashes)-1 {
				s.accepted[hash] = standing{old: true, successor: r[k.idOf(last(hashes))].Secret}
			}
		}
	}
	k.now.Store(s)
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func (k *Keeper) wasRevoked(was *state, t Token) bool {
	return was != nil && slices.Contains(was.configured, t) && len(k.inForce(was.record, t.SHA256)) == 0
}

// trust lets the node hand out successors.
func (k *Keeper) trust() {
	if !k.current.Swap(true) {
		k.changing.Lock()
		defer k.changing.Unlock()
		k.options.Changed()
	}
}

// learn merges entries into the record. They count even if the disk does not take them.
func (k *Keeper) learn(more record) error {
	k.changing.Lock()
	defer k.changing.Unlock()
	was := k.now.Load()
	all := was.record.with(more)
	if err := all.check(); err != nil {
		return err
	}
	err := k.save(all, was.configured)
	if !maps.Equal(all, was.record) {
		k.use(all, was.configured)
		k.options.Changed()
	}
	return err
}

func (k *Keeper) save(r record, configured []Token) error {
	r = k.withhold(r, configured)
	if maps.Equal(r, k.saved) {
		return nil
	}
	text, _ := json.Marshal(r) // its types cannot fail
	if err := durable.WriteFile(k.options.File, text); err != nil {
		return fmt.Errorf("a restart would forget it: %w", err)
	}
	k.saved = r
	return nil
}

// withhold returns a record in which only the tokens with [Token.SaveSuccessor] have the secret of their successor.
func (k *Keeper) withhold(r record, configured []Token) record {
	rest := maps.Clone(r)
	for of, e := range r {
		kept := func(t Token) bool { return t.SaveSuccessor && r[k.idOf(t.SHA256)].Family == e.Family }
		if e.Secret != "" && !slices.ContainsFunc(configured, kept) {
			e.Secret = ""
			rest[of] = e
		}
	}
	return rest
}

func (k *Keeper) idOf(hash string) id {
	known, ok := k.ids.Load(hash)
	if !ok {
		known = idOf(hash)
		k.ids.Store(hash, known)
	}
	return known.(id)
}

// InForce returns the hashes that stand for a configured one, the newest last. A token
// that is revoked has none.
func (k *Keeper) InForce(hash string) []string { return k.inForce(k.now.Load().record, hash) }

func (k *Keeper) inForce(r record, hash string) (hashes []string) {
	if len(r) == 0 {
		return []string{hash}
	}
	own := k.idOf(hash)
	for _, member := range r.family(own) {
		if member == own {
			hashes = append(hashes, hash)
		} else if r[member].SHA256 != "" {
			hashes = append(hashes, r[member].SHA256)
		}
	}
	return hashes
}

// Accepts reports whether a secret stands for one of the configured tokens.
func (k *Keeper) Accepts(secret string) bool {
	_, ok := k.now.Load().accepted[hashOf(secret)]
	return ok
}

// Ended returns what a leaf is told whose secret a step has ended, and nil for any other.
func (k *Keeper) Ended(secret string) error {
	r := k.now.Load().record
	if len(r) == 0 {
		return nil
	}
	own := idOf(hashOf(secret)) // strangers must not fill k.ids
	switch {
	case len(r.family(own)) == 0:
		return errors.New("the token is revoked; put another into the file of the leaf's parent.token_file, such as one that `edgecache token new` makes for the parent's http.tokens")
	case r[own].Fate == replaced:
		return errors.New("the token was replaced by a rotation; put the new one into the file of the leaf's parent.token_file")
	}
	return nil
}

// Successor reports whether a rotation is replacing a secret, and returns with what.
func (k *Keeper) Successor(secret string) (successor string, old bool) {
	s := k.now.Load().accepted[hashOf(secret)]
	if !k.current.Load() {
		return "", s.old
	}
	return s.successor, s.old
}
