package guest

import (
	"context"
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/cputime"
	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	quantum      = time.Millisecond      // how long a call works before it lets others run
	leastShare   = 0.05                  // the part of all processors that long calls get on a node that has none to spare
	mostOfOne    = 0.9                   // the part of a single processor that they get, so that other work can show
	mostHeadroom = 1.5                   // the processors that stay free for other work to grow
	pacerSlack   = 10 * time.Millisecond // how far a plugin may be ahead of its share; a late timer must not cost it any
	pacerMemory  = 50 * time.Millisecond // a plugin that has not come back for so long has no long call, or waits for its registry
	loadSpan     = 10 * time.Millisecond // the least time over which the load is measured
	loadSamples  = 4                     // about how many of the last samples make the load
)

// A pacer gives the long calls of all plugins the processor time that the process
// does not need otherwise. Go's scheduler has no priorities. It also looks at the
// network only every 10 ms while all processors have work, so yielding is not enough:
// long calls must sleep, and leave one processor free.
type pacer struct {
	servers atomic.Int32 // callers of Pace that have not stopped

	mu        sync.Mutex             // protects the fields below
	load      float64                // how many processors the other work has lately kept busy
	sampled   time.Time              // when the present sample of the load began
	explained time.Duration          // the process's CPU time at that moment, and the work of long calls since
	paid      map[*Program]time.Time // when each plugin's share covers the work that it has done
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
		if wait := p.charge(i.Program, work, time.Now(), cputime.Used(), runtime.GOMAXPROCS(0)); wait > 0 {
			_ = retry.Sleep(ctx, wait) // the next slice finds that ctx has ended
			return
		}
	}
	runtime.Gosched()
}

// charge returns how long a call must wait after some work. used is the CPU time of the process.
// Plugins get equal shares, so that many calls of one do not slow down another.
func (p *pacer) charge(plugin *Program, work time.Duration, now time.Time, used time.Duration, processors int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.paid, func(_ *Program, t time.Time) bool { return now.Sub(t) > pacerMemory })
	p.explained += work
	if span := now.Sub(p.sampled); len(p.paid) == 0 {
		p.load, p.sampled, p.explained, p.paid = 0, now, used, map[*Program]time.Time{}
	} else if span >= loadSpan {
		p.load += (float64(max(used-p.explained, 0))/float64(span) - p.load) / loadSamples
		p.sampled, p.explained = now, used
	}
	// Other work shows only what it has got, and not what it wants, and its clients may run on this machine.
	headroom := min(p.load*float64(2*processors-1), mostHeadroom)
	idle := float64(processors) - p.load - headroom
	spare := max(min(idle, max(float64(processors-1), mostOfOne)), leastShare*float64(processors))

	paid := now.Add(-pacerSlack - work)
	if p.paid[plugin].After(paid) {
		paid = p.paid[plugin]
	}
	p.paid[plugin] = paid // so that this plugin counts among those that share
	p.paid[plugin] = paid.Add(time.Duration(float64(work) * float64(len(p.paid)) / spare))
	return max(0, p.paid[plugin].Sub(now))
}
