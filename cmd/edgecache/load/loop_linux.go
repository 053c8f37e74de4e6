package load

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// tick is how often a loop looks for answers that take too long, and for the end
// of its context.
const tick = 100 * time.Millisecond

// A loop drives many connections without TLS from one goroutine, by epoll. With
// a goroutine for each connection, Go would first read each answer in vain and
// then park the goroutine. Its timers are also up to a millisecond late in a
// process that is idle, and that would count as latency.
type loop struct {
	links   []*link
	idle    queue
	epoll   int
	timer   int
	armed   time.Duration
	buffer  []byte
	start   time.Time
	end     time.Duration
	timeout time.Duration // for one answer
}

// A link is a connection of a loop.
type link struct {
	*caller
	index   int32         // in links
	to      unix.Sockaddr // nil: the host name was not resolved
	family  int
	fd      int   // -1: closed
	life    int32 // how often it was opened, so that events of an earlier connection are ignored
	opening bool
	busy    bool // a request is under way
	unsent  []byte
	next    time.Duration // while it is not busy: when its next request is due
	retry   time.Duration // not before this time
	err     error         // why it is closed
}

// A queue has the links that are not busy. The one that is due next comes first.
type queue []*link

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].next < q[j].next }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(x any)        { *q = append(*q, x.(*link)) }
func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

// openLoop connects all callers that it can. Close must be called if there is no error.
func openLoop(ctx context.Context, callers []*caller, timeout time.Duration) (_ *loop, err error) {
	l := &loop{epoll: -1, timer: -1, buffer: make([]byte, 64<<10), timeout: timeout, start: time.Now(), end: longestRun}
	defer func() {
		if err != nil {
			l.close()
		}
	}()
	if l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, fmt.Errorf("epoll: %w", err)
	}
	if l.timer, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK); err != nil {
		return nil, fmt.Errorf("timer: %w", err)
	}
	if err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, l.timer, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: -1}); err != nil {
		return nil, fmt.Errorf("timer: %w", err)
	}
	resolved := map[string]*link{}
	for _, c := range callers {
		k := &link{caller: c, index: int32(len(l.links)), fd: -1}
		if same := resolved[c.server().address]; same != nil {
			k.to, k.family, k.err = same.to, same.family, same.err
		} else {
			k.to, k.family, k.err = resolve(ctx, c.server().address)
			resolved[c.server().address] = k
		}
		l.links = append(l.links, k)
	}
	l.start = time.Now()
	for _, k := range l.links {
		l.open(k, 0)
	}
	return l, l.connected(ctx)
}

func resolve(ctx context.Context, address string) (unix.Sockaddr, int, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, 0, err
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, 0, err
	}
	number, err := net.DefaultResolver.LookupPort(ctx, "tcp", port)
	if err != nil {
		return nil, 0, err
	}
	for _, ip := range ips {
		if ip = ip.Unmap(); ip.Is4() {
			return &unix.SockaddrInet4{Port: number, Addr: ip.As4()}, unix.AF_INET, nil
		}
	}
	return &unix.SockaddrInet6{Port: number, Addr: ips[0].As16()}, unix.AF_INET6, nil
}

// connected waits until each link is open or has failed.
func (l *loop) connected(ctx context.Context) error {
	for _, k := range l.links {
		for k.opening {
			if l.now() > connectLimit {
				l.broken(k, l.now(), fmt.Errorf("no connection within %s: %w", connectLimit, unix.ETIMEDOUT))
			} else if err := cmp.Or(l.wait(), context.Cause(ctx)); err != nil {
				return err
			}
		}
		if k.fd < 0 {
			k.unreached = k.err
		}
	}
	return nil
}

func (l *loop) now() time.Duration { return time.Since(l.start) }

// run makes the requests that are due from start until end.
func (l *loop) run(ctx context.Context, start time.Time, end time.Duration) error {
	l.start, l.end = start, end
	for _, k := range l.links {
		k.retry = 0
		l.queue(k, 0)
	}
	for swept := time.Duration(0); ; {
		now := l.now()
		if ctx.Err() != nil {
			l.end = min(l.end, now)
			l.abandon(now, false) // the user did not want to wait for the answers under way
			return nil
		}
		if now-swept >= tick {
			l.sweep(now)
			swept = now
		}
		for len(l.idle) > 0 && l.idle[0].next <= now && l.idle[0].next < l.end {
			l.send(heap.Pop(&l.idle).(*link), now)
		}
		if now >= l.end && !l.anyBusy() || now >= l.end+l.timeout {
			l.abandon(now, true)
			return nil
		}
		if err := l.wait(); err != nil {
			return err
		}
	}
}

// abandon counts the requests that were due and were never sent, and with
// underWay also those that wait for their answer.
func (l *loop) abandon(now time.Duration, underWay bool) {
	for _, k := range l.links {
		switch {
		case k.busy && underWay:
			k.abandon(k.due, l.end, now)
		case k.schedule.every == 0:
		case k.busy:
			k.abandon(k.schedule.upcoming(), l.end, now)
		default:
			k.abandon(k.next, l.end, now)
		}
	}
}

func (l *loop) anyBusy() bool {
	for _, k := range l.links {
		if k.busy {
			return true
		}
	}
	return false
}

// sweep gives up answers that take too long.
func (l *loop) sweep(now time.Duration) {
	for _, k := range l.links {
		if k.busy && now-k.sent > l.timeout {
			l.broken(k, now, unix.ETIMEDOUT)
		}
	}
}

// queue makes a link wait until its next request is due.
func (l *loop) queue(k *link, now time.Duration) {
	if k.next = k.schedule.next(now); k.schedule.every == 0 && k.fd < 0 && k.retry > now {
		k.next = now + idlePause
	}
	heap.Push(&l.idle, k)
}

// wait handles what happens next, until a request is due or for a tick.
func (l *loop) wait() error {
	if len(l.idle) > 0 && l.idle[0].next != l.armed && l.idle[0].next < l.end {
		l.armed = l.idle[0].next
		in := unix.NsecToTimespec(max(1, int64(l.armed-l.now())))
		if err := unix.TimerfdSettime(l.timer, 0, &unix.ItimerSpec{Value: in}, nil); err != nil {
			return fmt.Errorf("timer: %w", err)
		}
	}
	var events [128]unix.EpollEvent
	n, err := unix.EpollWait(l.epoll, events[:], int(tick/time.Millisecond))
	if err != nil && !errors.Is(err, unix.EINTR) {
		return fmt.Errorf("epoll: %w", err)
	}
	for _, e := range events[:max(n, 0)] {
		if e.Fd >= 0 && l.links[e.Fd].life == e.Pad { // else the timer, or a connection that is closed since
			l.handle(l.links[e.Fd], e.Events)
		}
	}
	return nil
}

func (l *loop) close() {
	for _, k := range l.links {
		k.shut()
	}
	for _, fd := range []int{l.timer, l.epoll} {
		if fd >= 0 {
			_ = unix.Close(fd) // nothing was written that could be lost
		}
	}
}
