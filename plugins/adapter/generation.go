package adapter

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero/api"

	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A generation is an adapter's module with one configuration, and the instances
// that run it.
type generation struct {
	*guest.Program
	options *Options
	out     *sender
	kept    *keep           // nil: the module may keep no values
	offers  map[string]bool // by export, the optional calls that this configuration has; the first instance sets it

	pages   pages
	watched atomic.Pointer[state]   // of the running watch; nil: none has reported all names
	whole   *shared.Snapshot[state] // of the polls that lookups and lists make

	failures guest.FailureLog
	before   uint64        // how many calls earlier generations have made; the adapter's mu protects it
	unserved atomic.Uint64 // calls that got no instance
	declines atomic.Bool   // ec_poll has said that this configuration supports no polls

	ending context.Context // ends when another generation has taken over, or the adapter is closed
	end    context.CancelFunc
	places chan struct{}  // has one value for each instance that is working
	polled sync.WaitGroup // watches that use this generation

	mu   sync.Mutex  // protects the field below
	idle []*instance // in the order of their last calls
}

// An instance is one run of an adapter's guest.
type instance struct {
	guest.Instance
	lookup, list, poll, watch api.Function // nil if the module does not offer them
	pages                     *pages
	out                       *sender
	kept                      *keep  // nil: the module may keep no values
	call                      *call  // the call under way; nil: none
	tape                      *tape  // of the call under way, or of the last one
	requests                  int    // those of the last lookup
	shared                    int    // how many of them got the response of another call
	spent                     int64  // the fuel that the last call used
	answer                    []byte // the record that the last lookup set
	address                   lastAddress
	worked                    time.Time // when its last call began
	touched, reused           bool      // since it was acquired, it has used a socket; one of an earlier call
}

// newGeneration compiles a module and starts its first instances.
func newGeneration(o *Options, m *guest.Module, out *sender, k *keep, logger *slog.Logger, s *guest.Stats) (g *generation, err error) {
	if err := m.CheckKind(guest.KindAdapter); err != nil {
		return nil, err
	}
	g = &generation{options: o, out: out, kept: k, places: make(chan struct{}, o.pool()), whole: shared.NewSnapshot[state](noState)}
	run := guest.ProgramOptions{Name: o.Name, Config: o.Config, Interpreted: o.interpreted, Calls: hostCalls, Logger: logger, Stats: s, Secrets: out.known}
	if g.Program, err = guest.NewProgram(m, run); err != nil {
		return nil, err
	}
	g.ending, g.end = context.WithCancel(context.Background())
	for range o.warm() {
		i, err := g.instantiate()
		if err != nil {
			g.close()
			return nil, err
		}
		g.idle = append(g.idle, i)
	}
	return g, nil
}

// runs reports whether the generation was made from these files.
func (g *generation) runs(f *files) bool {
	return g.Module.Same(f.module) && g.out.tls.RootCAs.Equal(f.tls.RootCAs)
}

func (g *generation) instantiate() (*instance, error) {
	i := &instance{out: g.out, kept: g.kept, pages: &g.pages}
	i.Outer, i.Descriptors.Tap, i.Random, i.Roots = i, i.tap, g.out.chance.source(), g.out.roots
	if g.out.clock != nil {
		i.Descriptors.Script = g.out.clock
	}
	if err := g.Start(&i.Instance); err != nil {
		return nil, err
	}
	if g.offers == nil {
		var err error
		if g.offers, err = i.offered(); err != nil {
			i.Close()
			return nil, err
		}
	}
	optional := func(export string) api.Function {
		if !g.offers[export] {
			return nil
		}
		return i.Guest.ExportedFunction(export)
	}
	i.lookup, i.list, i.poll, i.watch = optional(guest.ExportLookup), optional(guest.ExportList), optional(guest.ExportPoll), optional(guest.ExportWatch)
	return i, nil
}

// watches reports whether the module can follow changes.
func (g *generation) watches() bool { return g.offers[guest.ExportPoll] || g.offers[guest.ExportWatch] }

// outdate keeps later lookups from sharing what has been downloaded so far.
func (g *generation) outdate() {
	g.pages.drop()
	g.whole.Outdate()
}

// acquire returns an instance that is free. While all are working, it waits.
func (g *generation) acquire(ctx context.Context) (*instance, error) { return g.acquireAs(ctx, false) }

// acquireAs is like acquire. With fresh, it starts a new instance.
func (g *generation) acquireAs(ctx context.Context, fresh bool) (*instance, error) {
	select {
	case g.places <- struct{}{}:
	case <-ctx.Done():
		return nil, guest.Fail("busy", fmt.Errorf("all its %d instances are busy: %w", cap(g.places), context.Cause(ctx)))
	case <-g.ending.Done():
		return nil, guest.ErrOver
	}
	if g.ending.Err() != nil {
		<-g.places
		return nil, guest.ErrOver
	}
	if !fresh {
		if i := g.take(); i != nil {
			return i, nil
		}
	}
	i, err := g.instantiate()
	if err != nil {
		<-g.places
		return nil, guest.Fail("trap", fmt.Errorf("a further instance: %w", err))
	}
	return i, nil
}

// take returns an idle instance, or nil.
func (g *generation) take() *instance {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := len(g.idle)
	if n == 0 {
		return nil
	}
	i := g.idle[n-1]
	g.idle = slices.Delete(g.idle, n-1, n)
	i.touched, i.reused = false, false
	return i
}

// dropConnected closes the idle instances that have sockets open.
func (g *generation) dropConnected() {
	var connected []*instance
	g.mu.Lock()
	g.idle = slices.DeleteFunc(g.idle, func(i *instance) bool {
		if i.Descriptors.Len() > 0 {
			connected = append(connected, i)
		}
		return i.Descriptors.Len() > 0
	})
	g.mu.Unlock()
	for _, i := range connected {
		i.Close()
	}
}

// release returns an instance after a call. If the call broke it, or its memory
// has grown too much, the instance is closed.
func (g *generation) release(i *instance, well bool) {
	defer func() { <-g.places }()
	if well && !i.grown() && !i.Bloated() {
		g.mu.Lock()
		defer g.mu.Unlock()
		at, _ := slices.BinarySearchFunc(g.idle, i.worked, func(other *instance, t time.Time) int { return other.worked.Compare(t) })
		g.idle = slices.Insert(g.idle, at, i)
		return
	}
	if well {
		g.Stats.Recycled.Add(1)
	}
	i.Close()
}

// grown reports whether an instance should be replaced because of its memory.
// That must be at least half of the limit. It must also have doubled since the
// start, or have grown by half of what it may grow. Or other instances wait for it.
func (i *instance) grown() bool {
	size, first, most := uint64(i.Guest.Memory().Size()), uint64(i.First), uint64(i.Program.Module.Manifest.Limits.MemoryPages)<<16
	large := size > first && size >= most/2 && size >= min(2*first, (first+most)/2)
	return large || i.Exceeds()
}

// close ends the generation. It ends watches at once, and waits for other
// calls.
func (g *generation) close() {
	g.end()
	g.polled.Wait()
	for range cap(g.places) {
		g.places <- struct{}{}
	}
	for _, i := range g.idle {
		i.Close()
	}
	g.Program.Free()
	g.out.close()
}

// tidy lets one instance clean up, if one has worked since it last did.
func (g *generation) tidy() {
	select {
	case g.places <- struct{}{}:
	default:
		return // all instances are working
	}
	g.mu.Lock()
	var i *instance
	for at, idle := range g.idle {
		if idle.Due() {
			i = idle
			g.idle = slices.Delete(g.idle, at, at+1)
			break
		}
	}
	g.mu.Unlock()
	if i == nil {
		<-g.places
		return
	}
	g.release(i, i.CleanUp() == nil)
}

// live returns how many instances there are.
func (g *generation) live() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return int64(len(g.idle) + len(g.places))
}
