package rollout

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
)

// A Cluster carries calls to other members, whose [Member.Serve] answers them.
type Cluster interface {
	Peers() []ownership.Peer
	Synced() bool
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
}

// NoModule is the module of a managed plugin without which its node has started.
const NoModule = "none"

// A Plugin is one that runs in a node.
type Plugin struct {
	Name    string
	Filter  bool
	Managed bool
	Module  string                // the path that [Host.Run] was given; "": it runs the module of the node's file
	Version string                // for people
	Counts  registry.PluginCounts // of the running version
	Failure string                // its last one, for people
}

// Staged is what a node has found out about a version that it could run.
type Staged struct {
	Version string                `json:"version"` // for people
	Trial   *registry.PluginTrial `json:"trial,omitempty"`

	// These are of a reload.
	Running  string     `json:"running,omitempty"`
	Changes  []string   `json:"changes,omitempty"`
	Kept     []string   `json:"kept,omitempty"`
	Warnings int        `json:"warnings,omitempty"` // about the file; their texts may quote settings
	Losses   []string   `json:"losses,omitempty"`   // see [registry.RolloutNode.EntryLosses]
	Observed []Observed `json:"observed,omitempty"` // the plugins that change, with the counts of their running versions
}

// A Host runs the plugins of a node. A module is a path, with the manifest and the
// signature beside it, or "" for the module that the node's file names.
type Host interface {
	// Plugins must not wait for the other methods.
	Plugins() []Plugin
	// Stage verifies and compiles a module, and with try compares it to the running one.
	Stage(ctx context.Context, plugin, module string, try bool) (Staged, error)
	// Recheck repeats calls that the running module has failed, with the module that ran before.
	Recheck(ctx context.Context, plugin, former string) (Recheck, error)
	// Comparison is called just before a switch, and its result just after it.
	Comparison() Comparison
	// Run verifies a module, and makes it take over. After an error nothing has changed.
	Run(plugin, module string) error
	// StageReload reads the node's file, checks it and tries its plugins. It changes nothing that runs.
	StageReload(ctx context.Context, r ReloadRequest) (Reload, Staged, error)
}

// Options configure a [Member].
type Options struct {
	Node       string // the node's name
	Dir        string // "": the node has no disk, and so no managed plugins
	Logger     *slog.Logger
	Ended      func(registry.Rollout) // is told of the rollouts that this node has coordinated
	Changed    func()                 // is told that [Member.Lags] or [Member.ForLeaves] may have changed; nil: nobody is
	Parent     Parent                 // nil: the node is no leaf
	ReadyAfter time.Duration          // how long a new member may need to enter a cluster

	Compiling func() *registry.Compilation // returns what the node is compiling, or nil; nil: it never is
	Explain   func(*registry.Rollout)      // adds to the result of [Member.Report] what other members must not learn; nil: nothing

	RefusesUnsynced bool // a member refuses lookups while it is not synced
}

// A Member is a node's part in rollouts. It is safe for concurrent use.
type Member struct {
	options Options
	log     *slog.Logger
	store   store
	host    Host
	cluster Cluster // nil: the node is alone
	uploads uploads

	inheriting sync.Mutex // is taken before the other locks, and protects disowned
	disowned   bool       // see [Member.Disown]

	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup // added to under mu, and never once ctx has ended

	standing atomic.Pointer[standing] // changes under reviewing and mu
	wake     chan struct{}            // ends the pause between two looks at the plugins

	reviewing sync.Mutex // held during [Member.review]; taken before mu
	fetching  sync.Mutex // held while files are fetched, so that they come once; taken before writing
	changing  sync.Mutex // held while a plugin changes its module; taken before writing
	writing   sync.Mutex // held while the store changes; taken before mu

	mu     sync.Mutex // protects the fields below; never held while waiting for the disk
	kept   map[string]kept
	holds  map[string]*hold
	behind map[string]*setback
	runs   map[string]*run // the last rollout of each plugin that this node has coordinated
	pinned []version       // being written, or used by a coordinator

	results  map[Result]uint64
	reloaded string // the id of the last reload that was confirmed here

	unconfirmed map[string]version   // what a rollout has switched a plugin to, until a confirmed version runs
	unsure      bool                 // see orient.go
	rejoins     bool                 // see [Member.followSync]
	told        *heritage            // of a leaf: the last one since its start
	turns       map[string]time.Time // of a leaf: when its [LeafTurn] for a plugin ends
}

// Load reads what a node has kept of earlier rollouts.
func Load(o Options) (*Member, error) {
	m := &Member{options: o, log: o.Logger, store: store(o.Dir),
		kept: map[string]kept{}, holds: map[string]*hold{}, behind: map[string]*setback{}, runs: map[string]*run{},
		results: map[Result]uint64{}, unconfirmed: map[string]version{}, turns: map[string]time.Time{}, wake: make(chan struct{}, 1)}
	m.standing.Store(&standing{})
	if o.Changed == nil {
		m.options.Changed = func() {}
	}
	if o.Compiling == nil {
		m.options.Compiling = func() *registry.Compilation { return nil }
	}
	if o.Dir != "" {
		var err error
		if m.kept, err = m.store.read(); err != nil {
			return nil, err
		}
	}
	m.ctx, m.stop = context.WithCancel(context.Background())
	return m, nil
}

// Modules returns the deployed modules with which the node starts, by plugin.
func (m *Member) Modules() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	modules := map[string]string{}
	for name, k := range m.kept {
		if k.Runs != fileVersion {
			modules[name] = m.store.module(k.Runs)
		}
	}
	return modules
}

// Open gives the member its plugins. It must be called before the first call of Serve or
// Inherit. cluster is nil for a leaf, and for a node that is alone.
func (m *Member) Open(host Host, cluster Cluster) {
	m.host, m.cluster, m.unsure = host, cluster, cluster != nil || m.options.Parent != nil
	for _, p := range host.Plugins() {
		if p.Managed {
			_ = m.restore(p.Name) // follow tries again, and reports the error
		}
	}
	m.review()
}

// Follow makes the plugins follow the wanted versions. The cluster must be open.
func (m *Member) Follow() {
	if m.spawn(m.follow); m.cluster != nil {
		m.spawn(m.followSync)
	}
}

// Close undoes the rollouts that this node coordinates, so the cluster must still carry calls.
func (m *Member) Close() {
	m.mu.Lock()
	m.stop()
	m.mu.Unlock()
	m.wg.Wait()
}

var errClosed = errors.New("the node stops")

// enter makes Close wait for a call of m.wg.Done, unless the member is closed.
func (m *Member) enter() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx.Err() != nil {
		return false
	}
	m.wg.Add(1)
	return true
}

func (m *Member) spawn(f func()) bool {
	if !m.enter() {
		return false
	}
	go func() {
		defer m.wg.Done()
		f()
	}()
	return true
}

func (m *Member) peers() []ownership.Peer {
	if m.cluster == nil {
		return nil
	}
	return m.cluster.Peers()
}

// managed returns a plugin that follows rollouts.
func (m *Member) managed(name string) (Plugin, bool) {
	list := m.host.Plugins()
	if i := slices.IndexFunc(list, func(p Plugin) bool { return p.Name == name && p.Managed }); i >= 0 {
		return list[i], true
	}
	return Plugin{}, false
}

// keep changes what lasts of a plugin, if change returns true. The change holds for this
// process also if the disk fails.
func (m *Member) keep(name string, change func(*kept) bool) error {
	m.writing.Lock()
	defer m.writing.Unlock()
	m.mu.Lock()
	k := m.kept[name]
	changed := change(&k)
	if changed {
		m.kept[name] = k
	}
	all := maps.Clone(m.kept)
	m.mu.Unlock()
	if !changed || m.store == "" {
		return nil
	}
	return m.store.write(all)
}

// pin keeps the files of a version until unpin is called.
func (m *Member) pin(v version) (unpin func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pinned = append(m.pinned, v)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		i := slices.Index(m.pinned, v)
		m.pinned = slices.Delete(m.pinned, i, i+1)
	}
}

func (m *Member) put(f *files) error {
	m.writing.Lock()
	defer m.writing.Unlock()
	return m.store.put(f)
}

// has is [store.has] for a pinned version. A prune that began before the pin has ended then.
func (m *Member) has(v version) bool {
	m.writing.Lock()
	defer m.writing.Unlock()
	return m.store.has(v)
}

// prune removes the versions that nothing needs.
func (m *Member) prune() {
	m.changing.Lock()
	defer m.changing.Unlock()
	m.writing.Lock()
	defer m.writing.Unlock()
	m.mu.Lock()
	keep := slices.Clone(m.pinned)
	for _, k := range m.kept {
		keep = append(append(keep, k.Runs, k.Wanted.Version), k.Wanted.Earlier...)
	}
	for _, h := range m.holds {
		keep = append(keep, h.version)
	}
	m.mu.Unlock()
	for _, p := range m.host.Plugins() {
		keep = append(keep, version(filepath.Base(filepath.Dir(p.Module))))
	}
	if err := m.store.prune(keep); err != nil {
		m.log.Warn("plugins: versions that are no longer used cannot be removed", "err", err)
	}
}
