package simulation

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// A node is a machine with its disk. Only the script changes it.
type node struct {
	name string
	id   uint64 // 0: it is the leaf
	disk *vfs.MemFS
	slow atomic.Bool // each read of an entry takes slowRead
	full atomic.Bool // the disk has no room for further copies
	zone string

	memory registry.Size // of the cache; 0: the default

	// These count the reads of the disk that have found an entry.
	readAlone, readTogether atomic.Int64
	batches                 atomic.Int64 // the calls that read entries together

	// The files of a member that has them. They lie outside its disk, so a crash spares them.
	bodyDir string
	room    int64         // for them; 0: as the store says
	size    registry.Size // of the store; 0: the default

	// The network's lock protects changes of these.
	running *process // nil: the node is down
	cut     bool     // the member reaches no other member
	returns bool     // its last announcement has said so
}

func (n *node) isLeaf() bool { return n.id == 0 }

// slowRead is longer than a lookup waits for the disk before it asks the source.
const slowRead = 200 * time.Millisecond

// A slowStore delays the reads of entries while the disk of its node is slow, and has no room while that is full.
type slowStore struct {
	*store.Store
	node *node
}

func (s slowStore) Get(key registry.Key) (*registry.Stored, error) {
	if s.node.slow.Load() {
		defer time.Sleep(slowRead)
	}
	e, err := s.Store.Get(key)
	if e != nil {
		s.node.readAlone.Add(1)
	}
	return e, err
}

func (s slowStore) GetAll(keys []registry.Key) ([]*registry.Stored, error) {
	if s.node.slow.Load() {
		defer time.Sleep(slowRead)
	}
	s.node.batches.Add(1)
	list, err := s.Store.GetAll(keys)
	for _, e := range list {
		if e != nil {
			s.node.readTogether.Add(1)
		}
	}
	return list, err
}

func (s slowStore) Room() int64 {
	if s.node.full.Load() {
		return 1
	}
	return cmp.Or(s.node.room, s.Store.Room())
}

func (s slowStore) Keep() int64 { return s.Room() }

// A process is one run of a node, from its start to its stop.
type process struct {
	*cache.Cache
	*world
	node   *node
	store  *store.Store
	proxy  *proxy         // only in a world with a front
	keeper *freeze.Keeper // only in a world with freezes

	ctx   context.Context // ends when the process stops
	end   context.CancelFunc
	busy  sync.WaitGroup // the goroutines that use the cache; see spawn
	inbox chan message

	parent     *copies.Parent // only of a member
	leaf       *copies.Leaf   // only of the leaf
	registries atomic.Pointer[[]cache.Registry]
	announcing sync.Mutex // allows one change of said at a time

	// The network's lock protects the fields below.
	log    log
	synced bool
	said   *ownership.Announcement
	table  *ownership.Table
}

// start starts a node, which has no links yet.
func (w *world) start(n *node) {
	p := &process{world: w, node: n, inbox: make(chan message, 1<<12), said: &ownership.Announcement{}}
	p.ctx, p.end = context.WithCancel(context.Background())
	so := store.Defaults()
	so.Dir, so.FS, so.MaxBytes = "/data", n.disk, cmp.Or(n.size, so.MaxBytes)
	var err error
	p.store, err = store.Open(so)
	w.must(err)

	if w.front != nil {
		p.proxy = w.newProxy()
	}
	o := cache.Defaults()
	o.Logger, o.BodyDir, o.Memory = w.logger, n.bodyDir, cmp.Or(n.memory, o.Memory)
	o.Node, o.Store, o.Journal, o.Clock = n.name, slowStore{p.store, n}, p.store, p.store.Clock()
	if n.isLeaf() {
		o.Parent, o.Registries = p.newLeaf(), p.inherited()
	} else if w.front != nil {
		o.Members, o.Registries = member{p}, []cache.Registry{p.proxy.registry}
	} else {
		o.Members, o.Registries = member{p}, []cache.Registry{w.source.configured()}
	}
	if w.freezes != nil {
		p.newKeeper(&o)
	}
	p.registries.Store(&o.Registries)
	p.Cache, err = cache.New(o)
	w.must(err)
	p.readLog()
	if p.keeper != nil {
		p.openKeeper()
	}
	if n.isLeaf() {
		p.leaf.Open(leafCache{p.Cache, p})
	} else {
		p.parent = p.newParent()
	}
	w.must(p.Open())
	if p.proxy != nil {
		p.openProxy()
	}
	p.spawn(p.receive)
	w.net.change(func() { n.running = p })
	if p.keeper != nil {
		p.keeper.Follow()
	}
}

// stop stops a node. With crash, its disk loses a part of what was not synced.
func (w *world) stop(n *node, crash *rand.Rand) {
	p := n.running
	if p.proxy != nil {
		w.must(p.proxy.close())
	}
	if n.isLeaf() || w.net.parent == p {
		w.disconnect()
	}
	w.net.change(func() {
		n.running = nil
		p.end()
	})
	if crash != nil {
		n.disk = n.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: crash.IntN(101), RNG: crash})
	}
	if p.keeper != nil {
		p.keeper.Close()
	}
	w.must(p.Close())
	p.busy.Wait()
	if p.keeper != nil && p.keeper.History != nil {
		p.keeper.History.Close()
	}
	if p.parent != nil {
		p.parent.Close()
	}
	w.must(p.store.Close())
}

// spawn runs f beside the caller, unless the process has stopped.
func (p *process) spawn(f func()) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if p.ctx.Err() == nil {
		p.busy.Go(f)
	}
}

// padding makes a record too large for the least memory that a cache can be left with.
const padding = 260 << 10

// evict takes the absences and all padded records out of memory.
func (p *process) evict() {
	least := cache.Defaults()
	least.Memory = 1 << 20
	p.Charge(int(2 * least.Memory))
	for _, least.NegativeShare = range []registry.Share{1e-9, 0.5} {
		p.must(p.Reload(*p.registries.Load(), least))
		synctest.Wait()
	}
	p.Charge(-int(2 * least.Memory))
	p.must(p.Reload(*p.registries.Load(), cache.Defaults()))
}

// readLog reads the invalidations from before the restart.
func (p *process) readLog() {
	var epochs []registry.EpochState
	p.must(p.store.Epochs(func(e registry.EpochState) bool {
		epochs = append(epochs, e)
		return true
	}))
	p.Before(epochs)
	for _, e := range epochs {
		p.must(p.store.Range(e.Origin, e.Epoch, 1, func(_ uint64, raw []byte) bool {
			inv, err := registry.ParseInvalidation(raw)
			p.must(err)
			p.log = append(p.log, inv)
			return true
		}))
	}
}
