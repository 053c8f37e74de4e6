package load

import (
	"cmp"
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
	lanes   []*lane
	busy    int // links with a request under way
	epoll   int
	timer   int
	armed   time.Duration
	buffer  []byte
	start   time.Time
	timeout time.Duration // for one answer
}

// A link is a connection of a loop.
type link struct {
	*caller
	lane    *lane
	behind  *link         // in a queue
	index   int32         // in links
	to      unix.Sockaddr // nil: the host name was not resolved
	family  int
	fd      int   // -1: closed
	life    int32 // how often it was opened, so that events of an earlier connection are ignored
	opening bool
	busy    bool // a request is under way
	unsent  []byte
	retry   time.Duration // not before this time
	err     error         // why it is closed
}

// A lane has the links of a loop that share a schedule.
type lane struct {
	schedule *schedule
	free     queue
	spare    queue // not yet used
	resting  queue // refused in a test without a rate, until the next sweep
}

// A queue has links that are not busy, in the order in which they came.
type queue struct{ first, last *link }

func (q *queue) push(k *link) {
	if k.behind = nil; q.first == nil {
		q.first = k
	} else {
		q.last.behind = k
	}
	q.last = k
}

func (q *queue) pop() *link {
	k := q.first
	q.first = k.behind
	return k
}

// ready returns the queue whose first link takes the next request. It is empty if
// all links are busy.
func (n *lane) ready() *queue {
	if n.free.first != nil {
		return &n.free
	}
	return &n.spare
}

// openLoop connects all callers that it can. Close must be called if there is no error.
func openLoop(ctx context.Context, callers []*caller, timeout time.Duration) (_ *loop, err error) {
	l := &loop{epoll: -1, timer: -1, buffer: make([]byte, 64<<10), timeout: timeout, start: time.Now()}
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
	for s, its := range bySchedule(callers) {
		l.addLane(ctx, s, its)
	}
	l.start = time.Now()
	for _, k := range l.links {
		if !k.spare {
			l.open(k, 0)
		}
	}
	return l, l.connected(ctx)
}

func (l *loop) addLane(ctx context.Context, s *schedule, callers []*caller) {
	n := &lane{schedule: s}
	l.lanes = append(l.lanes, n)
	to, family, err := resolve(ctx, s.server.address)
	for _, c := range callers {
		k := &link{caller: c, lane: n, index: int32(len(l.links)), fd: -1, to: to, family: family, err: err}
		l.links = append(l.links, k)
		if c.spare {
			n.spare.push(k)
		} else {
			n.free.push(k)
		}
	}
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
			} else if err := cmp.Or(l.wait(never), context.Cause(ctx)); err != nil {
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
	l.start = start
	for _, k := range l.links {
		k.retry = 0
	}
	for swept := time.Duration(0); ; {
		now := l.now()
		if now-swept >= tick {
			l.sweep(now)
			swept = now
		}
		wake, over := never, true
		for _, n := range l.lanes {
			l.dispatch(n, now)
			next := n.schedule.next(now)
			if over = over && next == never; n.ready().first != nil {
				wake = min(wake, next)
			}
		}
		if stopped := ctx.Err() != nil || now >= end+l.timeout; stopped || over && l.busy == 0 {
			l.abandon(l.now())
			return nil
		}
		if err := l.wait(wake); err != nil {
			return err
		}
	}
}

// dispatch sends the requests that are due, as long as a link is free. It takes no
// more than one for each link, so that a dead node cannot keep the loop to itself.
func (l *loop) dispatch(n *lane, now time.Duration) {
	for range l.links {
		q := n.ready()
		if q.first == nil || !n.schedule.take(q.first.caller, now) {
			return
		}
		l.send(q.pop(), now)
	}
}

func (l *loop) abandon(now time.Duration) {
	for _, k := range l.links {
		if k.busy {
			k.abandon(now)
		}
	}
}

// sweep gives up answers that take too long, and lets refused links try again.
func (l *loop) sweep(now time.Duration) {
	for _, n := range l.lanes {
		for n.resting.first != nil {
			n.free.push(n.resting.pop())
		}
	}
	for _, k := range l.links {
		if k.busy && now-k.sent > l.timeout {
			l.broken(k, now, unix.ETIMEDOUT)
		}
	}
}

// release frees a link after its request.
func (l *loop) release(k *link, now time.Duration) {
	k.busy = false
	l.busy--
	if !k.schedule.paced() && k.fd < 0 && k.retry > now {
		k.lane.resting.push(k)
	} else {
		k.lane.free.push(k)
	}
}

// wait handles what happens next, until wake or for a tick.
func (l *loop) wait(wake time.Duration) error {
	if now := l.now(); wake != never && (wake != l.armed || wake <= now) {
		l.armed = wake
		in := unix.NsecToTimespec(max(1, int64(wake-now)))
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
