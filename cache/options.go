package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/cache/internal/scratch"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// Options configure a Cache. The fields with a yaml key are the section `cache`
// of the configuration, and the program sets the others. Start from [Defaults],
// because a zero is not replaced by the default: for some fields it is a
// choice.
type Options struct {
	Memory        registry.Size  `yaml:"memory"`
	NegativeShare registry.Share `yaml:"negative_share"` // the part of Memory for proofs of absence
	Policy        `yaml:",inline"`

	Registries []Registry        `yaml:"-"` // in config order
	Node       string            `yaml:"-"` // this node's name, which confirmations contain
	ReadyAfter time.Duration     `yaml:"-"` // the node is ready after this time even if the first load still runs; 0: it waits for the load
	Store      Store             `yaml:"-"` // without a Store and a Journal, entries live in memory only
	BodyDir    string            `yaml:"-"` // with a Store, large responses become files there; "": they are not stored
	Journal    Journal           `yaml:"-"` // nil: invalidations live in memory only
	Members    Members           `yaml:"-"` // nil: the node is no member of a cluster
	Parent     Parent            `yaml:"-"` // nil: the node is no leaf; a leaf has no Members
	Unsynced   registry.Unsynced `yaml:"-"` // how a node answers that may lack invalidations; "": serve-stale
	Clock      *registry.Clock   `yaml:"-"` // nil: a new one
	Logger     *slog.Logger      `yaml:"-"` // nil: discard
	Trace      registry.Trace    `yaml:"-"` // nil: off

	// RoundTrip returns how long a question of a leaf takes to a member and back, or 0 if it has no
	// parent. It must not wait. It may be nil.
	RoundTrip func() time.Duration `yaml:"-"`

	// Respell returns the further selectors that an invalidation of this node needs, because a
	// server stores a name in another spelling than its clients write. It may be nil.
	Respell func([]registry.Selector) []registry.Selector `yaml:"-"`

	// Refusal returns an error while the origin of a mirror refuses the credential for all clients.
	// It serves only the status, and must not wait. It may be nil.
	Refusal func(mirror string) error `yaml:"-"`

	// Resume returns the body of a record from an offset on, for a leaf that has lost its parents in the middle
	// of it. ctx has the ticket, and bounds only the head of the response. It may be nil.
	Resume func(ctx context.Context, rec *registry.Record, offset int64) (io.ReadCloser, error) `yaml:"-"`

	// Invalidated hears of each invalidation before it is logged, for copies that are kept outside the
	// cache. It must neither keep nor change inv. It may be nil.
	Invalidated func(inv *registry.Invalidation) `yaml:"-"`

	// Replaced hears that a service gets another record, or is found to be deleted at the time next.Verified. former has no
	// record if the cache had none that it could serve. If a write ends a record, next is former. Replaced is called with
	// locks held, so it must not wait, nor call more of the cache than [Cache.Normal]. It may be nil.
	Replaced func(former, next registry.Entry) `yaml:"-"`

	// SpotChecks reports whether [Cache.Unconfirmed] is worth calls to the registries. It may be nil.
	SpotChecks func() bool `yaml:"-"`
}

// A Policy says how long answers may be served. Each registry may override any
// part of it.
type Policy struct {
	TTL                  time.Duration  `yaml:"ttl"`
	Jitter               registry.Share `yaml:"jitter"` // each TTL is shortened by up to this share
	StaleWhileRevalidate time.Duration  `yaml:"stale_while_revalidate"`
	StaleIfError         time.Duration  `yaml:"stale_if_error"` // the greatest age of any answer; 0: its TTL
	NegativeTTL          time.Duration  `yaml:"negative_ttl"`
	FallbackTTL          time.Duration  `yaml:"fallback_ttl"`  // bounds the TTL while a watch or a feed is not followed; 0: 5 s
	Verify               time.Duration  `yaml:"verify"`        // how long a lookup waits for the refresh of a stale answer; 0: not at all
	RefreshAhead         registry.Share `yaml:"refresh_ahead"` // an answer in use is refreshed when this part of its TTL is left
	Idle                 time.Duration  `yaml:"idle"`          // a watch ends when nobody has asked for its name for this long
	Recheck              Recheck        `yaml:"recheck"`
	Empty                Empty          `yaml:"empty"`
}

// Recheck bounds the time between calls to a registry, or for a name, that
// fails.
type Recheck struct {
	Min time.Duration `yaml:"min"`
	Max time.Duration `yaml:"max"`
}

// Empty says when an empty answer, or none, replaces a record that has
// instances: after Confirm such answers in a row, of which the first is at
// least Grace ago.
type Empty struct {
	Confirm int           `yaml:"confirm"`
	Grace   time.Duration `yaml:"grace"`
}

// pause returns the time between two fetches while an empty answer has yet to
// be confirmed.
func (e Empty) pause() time.Duration {
	return max(e.Grace/time.Duration(e.Confirm), 10*time.Millisecond)
}

// Defaults returns the default configuration.
func Defaults() Options {
	return Options{
		Memory:        256 << 20,
		NegativeShare: 0.10,
		Policy: Policy{
			TTL: 30 * time.Second, Jitter: 0.10,
			StaleWhileRevalidate: 5 * time.Minute, StaleIfError: freshness.DefaultStaleIfError,
			NegativeTTL: 5 * time.Second, FallbackTTL: defaultFallbackTTL, Verify: 50 * time.Millisecond,
			RefreshAhead: 0.10, Idle: time.Hour,
			Recheck: Recheck{Min: time.Second, Max: 30 * time.Second},
			Empty:   Empty{Confirm: 3, Grace: 30 * time.Second},
		},
	}
}

// Overrides are the parts of a Policy that are set for one registry. They also
// win over the freshness that the registry asks for in its answers. nil: not
// set.
type Overrides struct {
	TTL                  *time.Duration  `yaml:"ttl,omitempty"`
	Jitter               *registry.Share `yaml:"jitter,omitempty"`
	StaleWhileRevalidate *time.Duration  `yaml:"stale_while_revalidate,omitempty"`
	StaleIfError         *time.Duration  `yaml:"stale_if_error,omitempty"`
	NegativeTTL          *time.Duration  `yaml:"negative_ttl,omitempty"`
	FallbackTTL          *time.Duration  `yaml:"fallback_ttl,omitempty"`
	Verify               *time.Duration  `yaml:"verify,omitempty"`
	RefreshAhead         *registry.Share `yaml:"refresh_ahead,omitempty"`
	Idle                 *time.Duration  `yaml:"idle,omitempty"`
	Recheck              *Recheck        `yaml:"recheck,omitempty"`
	Empty                *Empty          `yaml:"empty,omitempty"`

	StaleIfErrorImplied bool `yaml:"-" json:",omitempty"` // the operator has not written it, so it counts for no guard
}

func (o Overrides) over(p Policy) Policy {
	set(&p.TTL, o.TTL)
	set(&p.Jitter, o.Jitter)
	set(&p.StaleWhileRevalidate, o.StaleWhileRevalidate)
	set(&p.StaleIfError, o.StaleIfError)
	set(&p.NegativeTTL, o.NegativeTTL)
	set(&p.FallbackTTL, o.FallbackTTL)
	set(&p.Verify, o.Verify)
	set(&p.RefreshAhead, o.RefreshAhead)
	set(&p.Idle, o.Idle)
	set(&p.Recheck, o.Recheck)
	set(&p.Empty, o.Empty)
	return p
}

func set[T any](dst *T, src *T) {
	if src != nil {
		*dst = *src
	}
}

// Validate returns all mistakes in p at once. Each begins with the key in the
// configuration.
func (p Policy) Validate() error {
	var errs []error
	bad := func(key, format string, args ...any) {
		errs = append(errs, fmt.Errorf(key+": "+format, args...))
	}
	for _, d := range []struct {
		key   string
		value time.Duration
	}{{"stale_while_revalidate", p.StaleWhileRevalidate}, {"stale_if_error", p.StaleIfError}, {"verify", p.Verify}, {"fallback_ttl", p.FallbackTTL}} {
		if d.value < 0 {
			bad(d.key, "%s is negative", d.value)
		}
	}
	for _, d := range []struct {
		key   string
		value time.Duration
	}{{"ttl", p.TTL}, {"negative_ttl", p.NegativeTTL}, {"idle", p.Idle}, {"recheck.min", p.Recheck.Min}} {
		if d.value <= 0 {
			bad(d.key, "%s: more than 0 expected", d.value)
		}
	}
	if p.Recheck.Max < p.Recheck.Min {
		bad("recheck.max", "%s is below recheck.min %s", p.Recheck.Max, p.Recheck.Min)
	}
	if p.Empty.Confirm < 1 || p.Empty.Confirm > 200 {
		bad("empty.confirm", "%d: 1 to 200 expected", p.Empty.Confirm)
	}
	if p.Empty.Grace < 0 {
		bad("empty.grace", "%s is negative", p.Empty.Grace)
	}
	if p.Jitter > 0.9 {
		bad("jitter", "%s: at most 90%% expected", p.Jitter)
	}
	if p.RefreshAhead > 0.9 {
		bad("refresh_ahead", "%s: at most 90%% expected", p.RefreshAhead)
	}
	return errors.Join(errs...)
}

// Validate returns all mistakes in the fields with a yaml key at once.
func (o Options) Validate() error {
	var errs []error
	if o.Memory < 1<<20 {
		errs = append(errs, fmt.Errorf("memory: %s: at least 1MiB expected", o.Memory))
	}
	if o.NegativeShare <= 0 || o.NegativeShare > 0.5 {
		errs = append(errs, fmt.Errorf("negative_share: %s: more than 0%% and at most 50%% expected", o.NegativeShare))
	}
	return errors.Join(append(errs, o.Policy.Validate())...)
}

// Check returns all mistakes for which [New] would refuse the options.
func (o Options) Check() error { return errors.Join(o.Validate(), checkRegistries(o.Registries)) }

// A Registry is one configured registry. It has either a source, or the names
// of registries that it merges.
type Registry struct {
	Name, Type  string
	Kind        registry.Kind
	Source      registry.Source // nil for a merge
	Of          []string        // the registries that a merge unites; the earlier ones win
	Identity    string          // address, credentials and mapping; when it changes, all entries become stale
	Shape       string          // the other options that decide which record a name gets; a change counts like one of Identity
	Scope       string          // what else must be equal for nodes to share records, such as the machine of a loopback address
	Login       string          // a digest of who the node is to the registry; after a change, a refusal ends the record of its name
	Private     bool            // the records depend on data of this machine, so nodes share none
	Plugin      bool            // the source's errors may quote a plugin's settings or other names, so no client gets their text
	Services    []string        // patterns of the names that the registry may have; nil: all names
	Ask         string          // the name to ask the registry for, in which {name} stands for the name of the lookup; "": the same name
	WarmAll     bool            // warm: at the start, load all names that the registry lists
	WarmWatched bool            // warm: at the start, load the names that were in use before the restart, see Policy.Idle
	Warm        []string        // warm: at the start, load these names
	WarmUpTo    int             // warm: keep a spare copy of every name that the registry lists, and load so many at once; the node is ready without them
	WarmRate    float64         // warm_rate: the calls a second with which the cluster loads and renews spare copies; 0: DefaultWarmRate
	Watch       bool            // follow changes, if the source can
	Timeout     time.Duration   // of one call; 0: 2 s
	HardTimeout time.Duration   // how long a lookup goes on after it has counted as timed out, from its start; 0: 10 s if Timeout is 0, else not at all
	Retries     int             // how often a fetch repeats a failed call, at most
	Rate        float64         // how many calls a second are allowed; 0: any number
	OnDown      ondown.Policy   // whether a lookup ends here if the registry is down
	Overrides   Overrides

	// FormerShape is the Shape that release 0.3 has stored for the same options, if that
	// differs. Entries on disk count under either.
	FormerShape string

	// KeepSource tells [Cache.Reload] that Source is the one which the registry of this
	// name has already, so the cache does not close it. If nothing else has changed either,
	// the registry's watches and fetches go on, and its entries stay as they are.
	KeepSource bool

	// Origin is Source again, if that is a mirror's on a member. Otherwise it is nil.
	Origin Origin
	// Rules are those of a mirror without an Origin, as on a leaf.
	Rules Rules

	parentSource *parentSource // nil: the registry is not inherited from a parent
}

func (r *Registry) warmFor(merge *Registry) {
	r.WarmAll = r.WarmAll || merge.WarmAll
	r.Warm = slices.Concat(r.Warm, merge.Warm)
}

// A Store keeps entries on disk. Only the cache uses it. A dead store answers
// at once. A slow one makes its caller wait, so no lookup reads or writes it
// itself. All methods are safe for concurrent use.
type Store interface {
	// Get returns the stored entry of a key, or nil. Its mode is the strictest
	// of two: the mode that was written with the entry, and that of the marks
	// that the journal has put on the key since the entry's fetch began.
	Get(k registry.Key) (*registry.Stored, error)
	// GetAll is Get for each key, at a fraction of the cost if the keys are near each other. An entry that cannot be read is nil.
	GetAll(keys []registry.Key) ([]*registry.Stored, error)
	// Write stores, confirms and deletes entries in one batch. It returns once
	// the batch is written, which does not mean that it is durable. If
	// directory is not the one in use, it refuses the batch: the entries may
	// lack marks from the time between the two directories.
	Write(directory uint32, put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) error
	// Mark notes for the stored entries of the keys that an invalidation with
	// this mode and position covers them.
	Mark(keys []registry.Key, m registry.Mode, position registry.Position) error
	// Scan calls yield for the stored entries of a registry whose names are
	// above after, in byte order, until yield returns false.
	Scan(registryName, after string, yield func(*registry.Stored) bool) error
	// FirstName returns the least name in a registry that is not below
	// from.Name, or "". It reads no entry.
	FirstName(from registry.Key) (string, error)
	// Lacks reports whether the store surely has no entry of a key. It never
	// waits for the disk, and false says nothing.
	Lacks(k registry.Key) bool
	// LacksPrefix is Lacks for all names that begin with k.Name.
	LacksPrefix(k registry.Key) bool
	// BatchBytes returns how large a batch of Write should be at most.
	BatchBytes() uint64
	// StartSync begins to make all that was written durable, and does not wait.
	StartSync()
	// Erase removes the bytes of deleted entries from the files.
	Erase(ctx context.Context) error

	// Marks calls yield for the marks of a registry, also those that cover no
	// entry, until yield returns false.
	Marks(registryName string, yield func(name string, mark registry.Generation) bool) error
	// KeepMarks keeps a registry's marks above a position, although they cover
	// no entry.
	KeepMarks(registryName string, above registry.Position)

	// Directory returns the number of the directory in use, which is 1 or more,
	// or 0 if there is none. What was written to a directory with another
	// number is lost.
	Directory() uint32
	// Identity returns the identity that was last set for a registry, or "".
	Identity(registryName string) (string, error)
	SetIdentity(registryName, identity string) error
	// Now returns the store's time in Unix ms. It starts at the wall clock's
	// time when the store was opened or, if that is later, at the latest
	// time that it had noted before the restart. So no entry is younger after a
	// restart than before.
	Now() int64

	// MaxBytes returns the limit that entries and the files of bodies share.
	MaxBytes() uint64
	// Headroom returns that limit, and whether the store evicts entries that
	// are not overdue, or is about to.
	Headroom() (limit uint64, tight bool)
	// JudgeBy makes the store ask before it deletes an entry, and about all
	// entries soon. The answer is the entry's new Expires, and whether it must
	// be erased. Other entries stay until their space is needed.
	JudgeBy(judge func(e *registry.Stored) (due int64, erase bool))
	// EvictInTurn names the groups of entries that an eviction takes, in order,
	// after those that are overdue.
	EvictInTurn(groups func() []func(registry.Key) bool)
	// Regained returns a channel that gets a value when there is room again for
	// entries that were evicted for lack of free space.
	Regained() <-chan struct{}

	// ShareWith makes the store count the files of bodies against its limits.
	// used returns their bytes.
	ShareWith(used func() int64)
	// Room returns how many bytes those files may have in all if one is to be
	// added, and Keep how many if none is.
	Room() int64
	Keep() int64
	// BlockSize returns the unit in which the file system gives them space.
	BlockSize() int64
	// SpareInodes returns how many more files there may be. It is negative if
	// some should go.
	SpareInodes() int64

	// ScratchBytes returns how large the scratch file may be, or 0 if there can
	// be none now.
	ScratchBytes() int64
	scratch.File
}

// A Journal keeps invalidations on disk. Only the cache writes to it.
type Journal interface {
	// Append gives inv its origin, epoch and sequence, which are its id. It
	// returns once inv, and the marks and generations in a, are durable. An
	// error that matches registry.ErrNotDurable says that they are not, or were
	// not when ctx ended. Even then inv has its id, and may still become
	// durable.
	Append(ctx context.Context, inv *registry.Invalidation, a registry.Applied) error
	// Records does the same for invalidations that peers sent. These have their
	// ids already.
	Records(ctx context.Context, list []registry.Received) error
	// Generations calls yield for each wide selector that was raised before the
	// restart.
	Generations(yield func(s registry.Selector, m registry.Mode, position registry.Position)) error
	// Forget removes the generations of these wide selectors, unless they are
	// above upTo. The caller has marked all entries that they cover.
	Forget(wide []registry.Selector, upTo registry.Position) error
	// Position returns a position above all that were used before the restart.
	Position() registry.Position
}

// A Cluster is what a member has of its [Members], and a leaf of its [Parent], alike.
type Cluster interface {
	// Publish sends an invalidation that was applied on this node to the
	// others. durable says whether this node has it on disk.
	Publish(inv *registry.Invalidation, durable bool)
	// Await waits until a published invalidation has reached the level, and
	// returns which nodes have confirmed it. If ctx ends first, it returns them
	// with the error of ctx. The confirmation has no ID.
	Await(ctx context.Context, inv *registry.Invalidation, level registry.Level) (registry.Confirmation, error)
	// Confirmation returns which nodes have confirmed a published invalidation
	// so far. The confirmation has no ID.
	Confirmation(inv *registry.Invalidation) registry.Confirmation
	// Synced reports whether this node has all invalidations that a majority
	// confirmed more than a few seconds ago.
	Synced() bool
	// OpenBody returns a body of the named node from an offset on. ctx bounds only the call.
	OpenBody(ctx context.Context, from string, key registry.Key, id string, offset int64) (io.ReadCloser, error)
}

// A Parent connects a leaf to the node that it asks in place of registries.
type Parent interface {
	Cluster
	// Ask fails if no parent answers. It waits for as long as the parent sends something.
	Ask(ctx context.Context, q ask.Question) (ask.Answer, error)
	// Submit passes an invalidation on to the parent. That may fail, so Await is called even
	// for [registry.LevelLocal].
	Submit(inv *registry.Invalidation, position registry.Position)
}

// Members connect a member to the others. Fetch and Push heed [registry.Ask.Member].
type Members interface {
	Cluster

	// Others returns the ids of the other members.
	Others() []uint64
	// Announce changes what this member says that it can do.
	Announce(change func(*ownership.Announcement))
	// Ownership returns who does what, by the announcements. It is nil until that is known.
	Ownership() *ownership.Table
	// Returns reports whether the last word of a member was [ownership.Announcement.Returns].
	Returns(member uint64) bool
	// AskToWatch asks a member to watch names. Its reply goes to [Cache.NoteWatchLeases].
	AskToWatch(member uint64, r ownership.Request)

	// Owns reports whether this node owns a key. Only the owner asks the
	// registry for it, and watches it.
	Owns(k registry.Key) bool
	// Fetch asks the node that owns the key for a copy or, if a.Any is set, all
	// nodes. It returns when it has a copy, when it knows that there is none,
	// or when ctx ends. The copy considers the invalidations that were applied
	// on this node up to the position asOf.
	Fetch(ctx context.Context, a registry.Ask) (cp registry.Copy, asOf registry.Position, ok bool)
	// Copies asks all peers for their copies, and returns those that arrive
	// before ctx ends.
	Copies(ctx context.Context, a registry.Ask) []registry.PeerCopy
	// Push sends this node's copies of these keys to all peers. It does not
	// wait.
	Push(of []registry.Ask)
	// EachCopy is Copies with the position of each copy, as Fetch returns it.
	EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position]
	// CopiesOf asks one member, and tells one without a copy from one that does not answer.
	CopiesOf(ctx context.Context, member uint64, a registry.Ask) (list []registry.PeerCopy, answered bool)
	// FetchList asks a member for a list of names. The list's times count from no earlier than the
	// call, and asOf is as for the copy of a record.
	FetchList(ctx context.Context, member uint64, r ownership.ListRequest) (list ownership.List, asOf registry.Position, ok bool)

	// SendParcels returns what [Cache.TakeParcels] returns on a member. It calls pack when it would call [Cache.Copy].
	SendParcels(ctx context.Context, member uint64, pack func(dst []byte) []byte) ([]byte, error)
}

const defaultTimeout, defaultHardTimeout = 2 * time.Second, 10 * time.Second

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Node = cmp.Or(o.Node, "local")
	if o.Clock == nil {
		o.Clock = registry.NewClock(nil, 0)
	}
	return o
}

// checkRegistries returns all mistakes in the list of registries at once.
func checkRegistries(list []Registry) error {
	var errs []error
	byName := map[string]*Registry{}
	for i := range list {
		r := &list[i]
		if err := registry.CheckLabel(r.Name); err != nil {
			errs = append(errs, fmt.Errorf("registries[%d].name: %w", i, err))
		}
		if byName[r.Name] != nil {
			errs = append(errs, fmt.Errorf("registries[%d].name: %q is taken by an earlier registry", i, r.Name))
		}
		byName[r.Name] = r
		if (r.Source == nil) == (len(r.Of) == 0) {
			errs = append(errs, fmt.Errorf("registry %s: either a source or, for a merge, `of` expected", r.Name))
		}
	}
	for i := range list {
		for _, part := range list[i].Of {
			switch p := byName[part]; {
			case p == nil:
				errs = append(errs, fmt.Errorf("registry %s: of: there is no registry %q", list[i].Name, part))
			case len(p.Of) > 0:
				errs = append(errs, fmt.Errorf("registry %s: of: %q is a merge itself", list[i].Name, part))
			case p.Kind != list[i].Kind:
				errs = append(errs, fmt.Errorf("registry %s: of: %q serves kind %s, not %s", list[i].Name, part, p.Kind, list[i].Kind))
			}
		}
	}
	return errors.Join(errs...)
}
