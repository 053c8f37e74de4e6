package filter

import (
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A generation is a filter's module with one configuration, and the instances
// that run it. The configuration of a generation never changes.
type generation struct {
	*guest.Program
	secrets   []string // see [Options.Secrets]
	config    map[string]any
	may       []guest.May
	reorders  bool // may has MayReorder
	slots     []slot
	keySlots  []slot          // the slots on which verdicts depend
	least     int             // how many instances a mask must leave, see Options.MinKeep
	owner     *registry.Owner // of the frames that records keep; separate, so that unused records do not keep the generation in memory
	rewrites  *registry.Owner // of the documents that records keep, see rewrite.go; nil: the filter rewrites none
	breakers  breakers
	failing   atomic.Pointer[key] // of the plain request whose failure a breaker has counted last; see mayFailAgain
	failures  guest.FailureLog
	doubts    doubts[*failedCall]
	blaming   atomic.Int32 // failures whose cause is being looked for
	failsOpen atomic.Bool  // answers go out without the filter if it fails; a reload may change that
	clock     clock
	pool      *pool
	queue     *queue
	sightings []sighting // of the places of the pool
	closed    atomic.Bool
	witness   atomic.Pointer[witness] // nil: the guest has given no verdict yet

	unfiltered atomic.Uint64 // this generation's part of Stats.Unfiltered

	rooms  bool          // the module exports ec_room
	noRoom atomic.Uint32 // the size of a room that the guest did not give; 0: there was none

	overruled sync.Once // gives the notice, which is too costly for each request
	ending    sync.Once
	over      chan struct{} // closed after the last instance has ended

	began   time.Time
	starts  atomic.Int64 // how many ns the last instance took to start
	renewed atomic.Int64 // when an instance was last replaced because of its memory, in ns after began

	recent recent // last, so that the garbage collector need not read it
}

// newGeneration compiles a module and starts its first instances.
func newGeneration(o *Options, m *guest.Module, logger *slog.Logger, s *guest.Stats) (g *generation, err error) {
	if err := m.CheckKind(guest.KindFilter); err != nil {
		return nil, err
	}
	secrets := &outbound.Redactor{}
	for _, secret := range outbound.SecretsOfConfig(o.Config) {
		secrets.Remember(secret, secret)
	}
	p, err := guest.NewProgram(m, guest.ProgramOptions{Name: o.Name, Config: o.Config, Interpreted: o.interpreted, Logger: logger, Stats: s, Secrets: secrets, Calls: hostCalls()})
	if err != nil {
		return nil, err
	}
	said := &m.Manifest
	g = &generation{
		Program: p, config: o.Config, secrets: o.Secrets, may: said.May, reorders: slices.Contains(said.May, guest.MayReorder), slots: slotsOf(&said.Needs), keySlots: keySlotsOf(&said.Needs),
		least: o.least(said), owner: &registry.Owner{}, over: make(chan struct{}), began: time.Now(),
	}
	g.rooms = g.Exports(guest.ExportRoom)
	if slices.Contains(said.May, guest.MayRewrite) {
		if !g.rooms || !g.Exports(guest.ExportRewrite) {
			g.Free()
			return nil, fmt.Errorf("its manifest says may: rewrite, which needs the exports %s and %s", guest.ExportRewrite, guest.ExportRoom)
		}
		g.rewrites = &registry.Owner{}
	}
	g.pool, g.queue = newPool(o.pool()), newQueue(o.pool())
	for range min(runtime.GOMAXPROCS(0), o.pool()) {
		i, err := g.another()
		if err != nil {
			g.close()
			return nil, err
		}
		g.release(i)
	}
	s.Add(g.pool)
	return g, nil
}

// acquire returns an instance, which the caller has for itself. The error is
// guest.ErrOver if another generation has taken over.
func (g *generation) acquire() (*instance, error) {
	if i := g.pool.take(); i != nil {
		return i, nil
	}
	i, err := g.another()
	if err != nil && !isBusy(err) && err != guest.ErrOver { //nolint:errorlint // another returns it as it is
		return nil, guest.Fail("trap", fmt.Errorf("a further instance: %w", err))
	}
	return i, err
}

// another starts an instance, which the caller has for itself. The error is
// errBusy if the pool has no room for it, or guest.ErrOver if another
// generation has taken over.
func (g *generation) another() (*instance, error) {
	at, ok := g.pool.room()
	if !ok {
		if g.closed.Load() { // the pool may be full of instances that end; the next generation has its own
			return nil, guest.ErrOver
		}
		return nil, errBusy
	}
	if g.closed.Load() { // checked after pool.room has counted this instance, because that keeps the generation from ending
		g.left(at)
		return nil, guest.ErrOver
	}
	i, err := g.instantiate()
	if err != nil {
		g.left(at)
		return nil, err
	}
	g.pool.settle(i, at)
	return i, nil
}

// release returns an instance after a call that succeeded.
func (g *generation) release(i *instance) {
	i.dismiss()
	if i.Exceeds() || i.grown() && g.renews() {
		g.Stats.Recycled.Add(1)
		g.drop(i)
		return
	}
	g.pool.put(i)
	g.queue.wake()
	if g.closed.Load() {
		g.drain()
	}
}

// renewShare limits how much time goes into replacing instances: at most one
// part in renewShare.
const renewShare = 20

// renews reports whether an instance whose memory has grown may be replaced
// now. Some guests always grow. If they were replaced each time, each request
// would pay for the start of an instance. The limit of the guest's memory holds
// in any case.
func (g *generation) renews() bool {
	now, last := int64(time.Since(g.began)), g.renewed.Load()
	return now-last >= renewShare*g.starts.Load() && g.renewed.CompareAndSwap(last, now)
}

// drop closes an instance that must not be used again.
func (g *generation) drop(i *instance) {
	i.dismiss()
	i.Close()
	g.left(i.at)
}

// left gives the place of an instance back to the pool.
func (g *generation) left(at int) {
	g.pool.leave(at)
	g.queue.wake()
	if g.closed.Load() {
		g.drain()
	}
}

// close ends the generation after the calls under way. Then over is closed.
func (g *generation) close() {
	g.owner.Retire()
	if g.rewrites != nil {
		g.rewrites.Retire()
	}
	if !g.closed.Swap(true) {
		close(g.queue.ended)
	}
	g.drain()
}

func (g *generation) drain() {
	for i := g.pool.take(); i != nil; i = g.pool.take() {
		i.Close()
		g.pool.leave(i.at)
	}
	if g.pool.count() == 0 {
		g.ending.Do(func() {
			g.clock.end()
			g.Stats.Remove(g.pool)
			g.Free()
			close(g.over)
		})
	}
}

// shrink closes the large instances that have not worked since it last ran.
func (g *generation) shrink() {
	for at := range g.pool.places {
		switch i := g.pool.takeFrom(at); {
		case i == nil:
		case i.size > i.began+guest.OwnMemory && i.seen == i.Calls:
			g.Stats.Recycled.Add(1)
			g.drop(i)
		default:
			i.seen = i.Calls
			g.release(i)
		}
	}
}

// idle lets one instance clean up, if one has worked since it last did.
func (g *generation) idle() {
	g.breakers.forget()
	g.doubts.forget()
	g.queue.usual.Store(g.queue.usual.Load() / 2)
	g.shrink()
	g.closeUnused(time.Now())
	if !g.Exports(guest.ExportIdle) {
		return
	}
	for at := range g.pool.places {
		i := g.pool.takeFrom(at)
		switch {
		case i == nil:
		case !i.Due():
			g.release(i)
		case i.CleanUp() != nil:
			g.drop(i)
			return
		default:
			g.release(i)
			return
		}
	}
}
