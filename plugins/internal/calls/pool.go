package calls

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// mostShared is how many calls an instance serves at a time, unless the pool can have no further one.
const mostShared = 256

// PoolOptions say which instances a pool has.
type PoolOptions struct {
	Most   int                   // instances that have calls
	Warm   int                   // instances that stay although they are unused
	Shares bool                  // an instance serves several calls at a time
	Start  func(*Instance) error // calls [guest.Program.Start]

	KeepsBloated bool // an instance whose memory has grown stays until [Pool.CloseIdle]
}

// A Pool has the instances of a program, and starts them on demand. It is safe for concurrent use.
type Pool struct {
	program *guest.Program
	options PoolOptions
	wide    int // how many instances share the calls

	mu      sync.Mutex  // protects the fields below
	idle    []*Instance // in the order of their last calls
	open    []*Instance // they have calls, and may take more
	working int         // instances that have calls
	queue   []*waiter
	closed  bool
	drained sync.Cond // signals that working is 0
}

type waiter struct {
	alone bool
	got   chan *Instance // nil comes if the pool is closed
}

// NewPool starts the instances that stay warm.
func NewPool(program *guest.Program, o PoolOptions) (*Pool, error) {
	p := &Pool{program: program, options: o, wide: max(2, runtime.GOMAXPROCS(0))}
	p.drained.L = &p.mu
	for range o.Warm {
		i, err := p.Start()
		if err != nil {
			p.Close()
			return nil, err
		}
		p.idle = append(p.idle, i)
	}
	return p, nil
}

// Start starts an instance outside the pool, which the caller closes.
func (p *Pool) Start() (*Instance, error) {
	i := newInstance()
	return i, p.start(i)
}

func (p *Pool) start(i *Instance) error {
	i.starting.Do(func() {
		if i.failed = p.options.Start(i); i.failed == nil {
			i.resume = i.Guest.ExportedFunction(guest.ExportResume)
		}
	})
	return i.failed
}

// Acquire returns an instance for a call. With alone, that is a new one which gets no other
// call, if the pool has room for it. While the pool is full, Acquire waits until ctx ends,
// and no longer than patience unless that is 0.
func (p *Pool) Acquire(ctx context.Context, alone bool, patience time.Duration) (i *Instance, err error) {
	var w *waiter
	p.mu.Lock()
	if !p.closed {
		if i = p.pickLocked(alone); i == nil {
			w = &waiter{alone, make(chan *Instance, 1)}
			p.queue = append(p.queue, w)
		}
	}
	p.mu.Unlock()
	if w != nil {
		if i, err = p.await(ctx, w, patience); err != nil {
			return nil, guest.Fail("busy", fmt.Errorf("all its %d instances are busy: %w", p.options.Most, err))
		}
	}
	if i == nil {
		return nil, guest.ErrOver
	}
	if err := p.start(i); err != nil {
		p.Release(i, false)
		return nil, guest.Fail("trap", fmt.Errorf("a further instance: %w", err))
	}
	return i, nil
}

func (p *Pool) await(ctx context.Context, w *waiter, patience time.Duration) (*Instance, error) {
	if patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	select {
	case i := <-w.got:
		return i, nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	at := slices.Index(p.queue, w)
	if at < 0 {
		return <-w.got, nil
	}
	p.queue = slices.Delete(p.queue, at, at+1)
	return nil, context.Cause(ctx)
}

// pickLocked returns the instance for a call, which may not have started yet, or nil.
func (p *Pool) pickLocked(alone bool) *Instance {
	i := p.leastBusyLocked()
	if p.working < p.options.Most && (alone || !p.sufficesLocked(i)) {
		if n := len(p.idle); n > 0 && !alone {
			i = p.idle[n-1]
			p.idle = slices.Delete(p.idle, n-1, n)
		} else {
			i = newInstance()
		}
		if p.working++; p.options.Shares && !alone {
			p.open = append(p.open, i)
		}
	}
	if i != nil {
		i.users, i.worked = i.users+1, time.Now()
	}
	return i
}

func (p *Pool) leastBusyLocked() *Instance {
	p.open = slices.DeleteFunc(p.open, func(i *Instance) bool { return i.retired.Load() })
	if len(p.open) == 0 {
		return nil
	}
	return slices.MinFunc(p.open, func(a, b *Instance) int {
		return cmp.Or(cmp.Compare(a.users/mostShared, b.users/mostShared), cmp.Compare(a.busy.Load(), b.busy.Load()), cmp.Compare(a.users, b.users))
	})
}

// sufficesLocked reports whether a call should join an instance, and not begin a further one.
func (p *Pool) sufficesLocked(i *Instance) bool {
	if i == nil || i.users >= mostShared {
		return false
	}
	return len(p.open) >= p.wide || i.busy.Load() == 0 && len(p.idle) == 0
}

// Release ends a call's use of an instance. Unless well is true, the instance gets no
// further calls. It is closed after its last one, also if its memory has grown too much.
func (p *Pool) Release(i *Instance, well bool) {
	if !well {
		i.retired.Store(true)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i.users--; i.users > 0 {
		return
	}
	p.open = slices.DeleteFunc(p.open, func(other *Instance) bool { return other == i })
	i.owner, i.waiting = nil, nil
	switch {
	case i.failed != nil:
	case !i.retired.Load() && p.keepsLocked(i):
		at, _ := slices.BinarySearchFunc(p.idle, i.worked, func(other *Instance, t time.Time) int { return other.worked.Compare(t) })
		p.idle = slices.Insert(p.idle, at, i)
	default:
		if well && !i.isBroken() {
			p.program.Stats.Recycled.Add(1)
		}
		p.mu.Unlock() // closing its sockets and its memory takes a while
		i.Close()
		p.mu.Lock()
	}
	p.vacateLocked()
}

func (p *Pool) keepsLocked(i *Instance) bool {
	return len(p.idle) < p.options.Most && (p.options.KeepsBloated || !i.Bloated())
}

// vacateLocked counts one working instance less, and passes its place on.
func (p *Pool) vacateLocked() {
	if p.working--; p.working == 0 {
		p.drained.Broadcast()
	}
	for len(p.queue) > 0 {
		i := p.pickLocked(p.queue[0].alone)
		if i == nil {
			return
		}
		p.queue[0].got <- i
		p.queue = slices.Delete(p.queue, 0, 1)
	}
}

// CloseIdle closes the instances without a call for which unwanted returns true. It asks
// about the one first that has been unused for longest.
func (p *Pool) CloseIdle(unwanted func(*Instance) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeIdleLocked(unwanted)
}

func (p *Pool) closeIdleLocked(unwanted func(*Instance) bool) {
	p.idle = slices.DeleteFunc(p.idle, func(i *Instance) bool {
		closes := unwanted(i)
		if closes {
			i.Close()
		}
		return closes
	})
}

// CloseUnused closes the instances that have had no call for long. A few stay warm for
// the next calls, unless they occupy a connection.
func (p *Pool) CloseUnused(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	spare := len(p.idle) - p.options.Warm
	p.closeIdleLocked(func(i *Instance) bool {
		staysWarm := spare <= 0 && i.Descriptors.Len() == 0
		if staysWarm || now.Sub(i.worked) < guest.UnusedFor {
			return false
		}
		spare--
		return true
	})
}

// Tidy lets one instance clean up, and reports whether there was one that has worked since it last did.
func (p *Pool) Tidy() bool {
	p.mu.Lock()
	at := slices.IndexFunc(p.idle, (*Instance).Due)
	if at < 0 || p.working >= p.options.Most {
		p.mu.Unlock()
		return false
	}
	i := p.idle[at]
	p.idle, p.working, i.users = slices.Delete(p.idle, at, at+1), p.working+1, 1
	p.mu.Unlock()
	p.Release(i, i.CleanUp() == nil && !i.Grown())
	return true
}

// Live returns how many instances there are.
func (p *Pool) Live() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(len(p.idle) + p.working)
}

// Close refuses further calls with [guest.ErrOver], waits for those under way, and closes all instances.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, w := range p.queue {
		close(w.got)
	}
	for p.closed, p.queue = true, nil; p.working > 0; {
		p.drained.Wait()
	}
	p.closeIdleLocked(func(*Instance) bool { return true })
}
