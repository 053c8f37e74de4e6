package guest

import (
	"context"
	"maps"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	quantum     = time.Millisecond      // how long a call works before it lets others run
	leastShare  = 0.05                  // the part of all processors that long calls get on a node that has none to spare
	pacerSlack  = 10 * time.Millisecond // how far a plugin may be ahead of its share; a late timer must not cost it any
	pacerMemory = 50 * time.Millisecond // a plugin that has not come back for so long has no long call, or waits for its registry
	loadSamples = 16                    // about how many of the last samples make the load
)

// A pacer gives the long calls of all plugins the processor time that the process
// does not need otherwise. Go's scheduler has no priorities. It also looks at the
// network only every 10 ms while all processors have work, so yielding is not enough:
// long calls must sleep, and leave one processor free.
type pacer struct {
	servers  atomic.Int32 // callers of Pace that have not stopped
	guests   atomic.Int32 // goroutines that run a guest, and are no other work for that reason
	sleepers sync.Map     // when the sleep of each *Instance ends

	mu   sync.Mutex             // protects the fields below
	load float64                // how many other goroutines have lately wanted a processor
	paid map[*Program]time.Time // when each plugin's share covers the work that it has done
}

var pacing pacer

// Pace makes the long calls of all plugins in this process give way to its other work,
// until stop is called. It is for servers. Without it, long calls only yield to Go's scheduler.
func Pace() (stop func()) {
	pacing.servers.Add(1)
	return func() { pacing.servers.Add(-1) }
}

// yield lets others run after a call has done some work.
func (p *pacer) yield(ctx context.Context, i *Instance, work time.Duration) {
	if p.servers.Load() > 0 {
		now := time.Now()
		others := wanting() - int(p.guests.Load()) - p.waking(now)
		if wait := p.charge(i.Program, work, now, others, runtime.GOMAXPROCS(0)); wait > 0 {
			p.sleepers.Store(i, now.Add(wait))
			i.computes(false)
			_ = retry.Sleep(ctx, wait) // the next slice finds that ctx has ended
			i.computes(true)
			p.sleepers.Delete(i)
			return
		}
	}
	runtime.Gosched()
}

// waking returns how many long calls want a processor again. They are no other work either.
func (p *pacer) waking(now time.Time) (n int) {
	for _, end := range p.sleepers.Range {
		if end.(time.Time).Before(now) {
			n++
		}
	}
	return n
}

// computes tells the pacer whether the guest runs. A filter does not until its first slice is over.
func (i *Instance) computes(runs bool) {
	switch {
	case runs == i.computing:
	case runs:
		pacing.guests.Add(1)
	default:
		pacing.guests.Add(-1)
	}
	i.computing = runs
}

// wanting returns how many goroutines run, or wait for a processor.
func wanting() int {
	s := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(s)
	return int(s[0].Value.Uint64() + s[1].Value.Uint64())
}

// charge returns how long a call must wait after some work. Plugins get equal shares,
// so that many calls of one do not slow down another.
func (p *pacer) charge(plugin *Program, work time.Duration, now time.Time, others, processors int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.paid, func(_ *Program, t time.Time) bool { return now.Sub(t) > pacerMemory })
	if len(p.paid) == 0 {
		p.load, p.paid = 0, map[*Program]time.Time{}
	}
	p.load += (float64(min(max(others, 0), processors)) - p.load) / loadSamples
	// Requests that wait in the kernel are no goroutines yet. So a node that is saturated
	// shows none in up to half of the samples, and the first one counts twice.
	spare := max(float64(max(processors-1, 1))-p.load-min(p.load, 1), leastShare*float64(processors))

	paid := now.Add(-pacerSlack - work)
	if p.paid[plugin].After(paid) {
		paid = p.paid[plugin]
	}
	p.paid[plugin] = paid // so that this plugin counts among those that share
	p.paid[plugin] = paid.Add(time.Duration(float64(work) * float64(len(p.paid)) / spare))
	return max(0, p.paid[plugin].Sub(now))
}
