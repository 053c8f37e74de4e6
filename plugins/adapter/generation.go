package adapter

import (
	"context"
	"crypto/x509"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero/api"
	"golang.org/x/time/rate"

	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/plugins/internal/descriptor"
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
	whole   *shared.Snapshot[state] // of the lists of a module that has a lookup, but no list
	poller  poller

	omissions  omissions
	answerRate *rate.Limiter // of the answers that the plugin's log shows

	failures guest.FailureLog
	before   uint64        // how many calls earlier generations have made; the adapter's mu protects it
	unserved atomic.Uint64 // calls that got no instance
	called   atomic.Bool   // a lookup, list, poll or stream has begun
	declines atomic.Bool   // ec_poll has said that this configuration supports no polls

	ending context.Context // ends when another generation has taken over, or the adapter is closed
	end    context.CancelFunc
	pool   *calls.Pool
	polled sync.WaitGroup // watches that use this generation

	authorities *x509.CertPool // at its start; a guest that does TLS itself may still trust them
}

// exports are the calls of an instance, each nil if the module does not offer it.
type exports struct{ lookup, list, poll, watch api.Function }

// An instance is one run of an adapter's guest, as one lookup, list or watch uses it.
// Others may use the same run meanwhile.
type instance struct {
	*calls.Instance
	exports
	shares          bool // the run may have other calls
	pages           *pages
	gen             *generation
	out             *sender
	kept            *keep          // nil: the module may keep no values
	call            *call          // the call under way; nil: none
	tape            *tape          // of the call under way, or of the last one
	answers         answers        // of the last call
	requests        int            // those of the last lookup
	shared          int            // how many of them got the response of another call
	spent           int64          // the fuel that the last call used
	rootsRead       *atomic.Uint64 // which renewal of the authorities the run has read; 0: none
	answer          []byte         // the record that the last lookup set
	whole           *state         // only in a fixture: what the last lookup or list has polled
	address         *lastAddress
	moves           *uint64   // of the host names, when the run last opened a socket while it had none
	worked          time.Time // when its last call began
	touched, reused bool      // it has used a socket; one of an earlier call
	abandoned       bool      // the host has ended a call that waited, and the guest may keep promises that nobody will fulfil
}

// newGeneration compiles a module and starts its first instances.
func newGeneration(o *Options, m *guest.Module, out *sender, k *keep, logger *slog.Logger, s *guest.Stats) (g *generation, err error) {
	if err := m.CheckKind(guest.KindAdapter); err != nil {
		return nil, err
	}
	g = &generation{options: o, out: out, kept: k, whole: shared.NewSnapshot[state](noState), answerRate: rate.NewLimiter(2, 20)}
	g.authorities, _ = out.tls.Authorities.Get(0)
	g.poller.gen, g.pages.parsers = g, make(chan struct{}, mostParsers)
	run := guest.ProgramOptions{Name: o.Name, Config: o.Config, Interpreted: o.interpreted, Calls: hostCalls, Logger: logger, Stats: s, Secrets: out.known}
	if g.Program, err = guest.NewProgram(m, run); err != nil {
		return nil, err
	}
	if g.pool, err = calls.NewPool(g.Program, calls.PoolOptions{Most: o.pool(), Warm: o.warm(), Shares: shares(g.Program), Start: g.start}); err != nil {
		g.Free()
		out.close()
		return nil, err
	}
	g.ending, g.end = context.WithCancel(context.Background())
	return g, nil
}

// shares reports whether calls of a module share instances. Descriptors belong to an
// instance, so the host could not tell which call has heard something on one.
func shares(p *guest.Program) bool {
	return p.Exports(guest.ExportResume) && !p.Imports("sock_open") && !p.Imports("http_fd")
}

// runs reports whether the generation was made from these files.
func (g *generation) runs(f *files) bool {
	return g.Module.Same(f.module) && g.authorities.Equal(f.authorities)
}

func (g *generation) start(run *calls.Instance) error {
	i := &instance{Instance: run, gen: g, shares: shares(g.Program), out: g.out, kept: g.kept, pages: &g.pages, address: &lastAddress{}, moves: new(uint64)}
	if i.Base, i.Random, i.rootsRead = i, g.out.chance.source(), new(atomic.Uint64); g.out.roots != nil {
		i.Roots = i.readRoots
	}
	i.Descriptors.Tap = func(d *descriptor.Descriptor, wrote bool, b []byte, end error) {
		calls.Owner(&run.Instance).(*instance).tap(d, wrote, b, end)
	}
	if g.out.clock != nil {
		i.Descriptors.Script = g.out.clock
	}
	if err := g.Start(&run.Instance); err != nil {
		return err
	}
	if g.offers == nil {
		var err error
		if g.offers, err = i.offered(); err != nil {
			i.Close()
			return err
		}
	}
	optional := func(export string) api.Function {
		if !g.offers[export] {
			return nil
		}
		return i.Guest.ExportedFunction(export)
	}
	i.lookup, i.list, i.poll, i.watch = optional(guest.ExportLookup), optional(guest.ExportList), optional(guest.ExportPoll), optional(guest.ExportWatch)
	return nil
}

func (i *instance) readRoots() []byte {
	text, renewals := i.out.roots.Get(0)
	i.rootsRead.Store(renewals)
	return text()
}

// hasOldRoots reports whether the guest has read authorities that were renewed since. Libraries read them only once.
func (i *instance) hasOldRoots(maxAge time.Duration) bool {
	read := i.rootsRead.Load()
	if read == 0 {
		return false
	}
	_, renewals := i.out.roots.Get(maxAge)
	return renewals != read
}

// use begins a use of a run.
func use(run *calls.Instance) *instance {
	i := *run.Base.(*instance)
	if i.shares {
		i.address = &lastAddress{}
	}
	return &i
}

// instantiate starts an instance outside the pool.
func (g *generation) instantiate() (*instance, error) {
	run, err := g.pool.Start()
	if err != nil {
		return nil, err
	}
	return use(run), nil
}

// watches reports whether the module can follow changes.
func (g *generation) watches() bool { return g.offers[guest.ExportPoll] || g.offers[guest.ExportWatch] }

func (g *generation) onlyPolls() bool { return !g.offers[guest.ExportLookup] }

// outdate keeps later lookups from sharing what has been downloaded so far.
func (g *generation) outdate() {
	g.pages.drop()
	g.whole.Outdate()
}

// acquire returns an instance for a call. While none can take one, it waits. With fresh,
// it starts a new instance.
func (g *generation) acquire(ctx context.Context, fresh bool) (*instance, error) {
	if g.ending.Err() != nil {
		return nil, guest.ErrOver
	}
	run, err := g.pool.Acquire(ctx, fresh, 0)
	if err != nil {
		return nil, err
	}
	return use(run), nil
}

// dropConnected closes the idle instances that have sockets open.
func (g *generation) dropConnected() {
	g.pool.CloseIdle(func(i *calls.Instance) bool { return i.Descriptors.Len() > 0 })
}

// close ends the generation. It ends watches at once, and waits for other
// calls.
func (g *generation) close() {
	g.end()
	g.pool.Close()
	g.polled.Wait()
	g.poller.close()
	g.Free()
	g.out.close()
}
