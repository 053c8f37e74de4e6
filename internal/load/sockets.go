package load

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// sockets make each request in a goroutine. They can do TLS, and work on every
// system.
type sockets struct {
	lanes   map[*schedule][]*socket
	tls     *tls.Config
	timeout time.Duration
	start   time.Time
}

// A socket is a connection of sockets.
type socket struct {
	*caller
	conn   net.Conn // nil: closed
	buffer []byte
	dialed func() // ends its turn among the handshakes, and may be called again; nil: it has never had one
}

// maxHandshakes bounds the TLS handshakes of a pool's spare sockets. A handshake costs a server
// as much as many requests, so an overloaded one would never catch up if each late request began one.
const maxHandshakes = 8

// A pool has those sockets of a schedule that have no request.
type pool struct {
	free    chan *socket
	spare   chan *socket  // without a connection
	dialing chan struct{} // has an element for each spare socket that is connecting
}

func newPool(lane []*socket, to server) *pool {
	dials := len(lane)
	if to.tls {
		dials = maxHandshakes
	}
	p := &pool{make(chan *socket, len(lane)), make(chan *socket, len(lane)), make(chan struct{}, dials)}
	for _, k := range lane {
		p.put(k)
	}
	return p
}

// get waits for a free socket, or for a spare one that may connect now. It needs no context,
// because each request and each dial ends with that of the test.
func (p *pool) get() *socket {
	if len(p.free) > 0 {
		return <-p.free
	}
	select {
	case k := <-p.free:
		return k
	case k := <-p.spare:
		select {
		case p.dialing <- struct{}{}:
			k.dialed = sync.OnceFunc(func() { <-p.dialing })
			return k
		case other := <-p.free:
			p.spare <- k
			return other
		}
	}
}

func (p *pool) put(k *socket) {
	if k.endTurn(); k.needsTurn() {
		p.spare <- k
	} else {
		p.free <- k
	}
}

// needsTurn reports whether the socket must wait for a turn to connect before its next request.
func (k *socket) needsTurn() bool { return k.spare && k.conn == nil }

func (k *socket) endTurn() {
	if k.dialed != nil {
		k.dialed()
	}
}

// openSockets connects all callers that it can. Close must be called if there is
// no error.
func openSockets(ctx context.Context, callers []*caller, config *tls.Config, timeout time.Duration) (*sockets, error) {
	s := &sockets{lanes: map[*schedule][]*socket{}, tls: config, timeout: timeout}
	for _, c := range callers {
		s.lanes[c.schedule] = append(s.lanes[c.schedule], &socket{caller: c})
	}
	var all sync.WaitGroup
	for _, lane := range s.lanes {
		all.Go(func() {
			var err error
			for _, k := range lane {
				if err == nil && !k.spare {
					k.conn, err = s.dial(ctx, k.server(), time.Now().Add(connectLimit))
				}
				k.unreached = err
			}
		})
	}
	all.Wait()
	if ctx.Err() != nil {
		s.close()
		return nil, context.Cause(ctx)
	}
	return s, nil
}

func (s *sockets) dial(ctx context.Context, to server, deadline time.Time) (net.Conn, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	var dialer net.Dialer
	if !to.tls {
		return dialer.DialContext(ctx, "tcp", to.address)
	}
	config := &tls.Config{}
	if s.tls != nil {
		config = s.tls.Clone()
	}
	config.ServerName = to.name
	return (&tls.Dialer{NetDialer: &dialer, Config: config}).DialContext(ctx, "tcp", to.address)
}

func (s *sockets) now() time.Duration { return time.Since(s.start) }

// run makes the requests that are due from start until end.
func (s *sockets) run(ctx context.Context, start time.Time, end time.Duration) error {
	s.start = start
	ctx, cancel := context.WithDeadline(ctx, start.Add(end+s.timeout))
	defer cancel()
	var all sync.WaitGroup
	defer all.Wait()
	for schedule, lane := range s.lanes {
		alarm, err := newAlarm()
		if err != nil {
			cancel()
			return err
		}
		all.Go(func() {
			defer alarm.close()
			defer context.AfterFunc(ctx, alarm.ring)()
			s.dispatch(ctx, schedule, lane, alarm)
		})
	}
	return nil
}

// dispatch gives each request of a schedule to a free socket, once it is due.
func (s *sockets) dispatch(ctx context.Context, schedule *schedule, lane []*socket, alarm *alarm) {
	var all sync.WaitGroup
	defer all.Wait()
	idle := newPool(lane, schedule.server)
	for next := schedule.next(s.now()); next != never && ctx.Err() == nil; next = schedule.next(s.now()) {
		if wait := next - s.now(); wait > 0 {
			alarm.wait(wait)
			continue
		}
		k := idle.get()
		if ctx.Err() != nil || !schedule.take(k.caller, s.now()) {
			idle.put(k)
			continue
		}
		all.Go(func() {
			s.work(ctx, k)
			idle.put(k)
		})
	}
}

// work makes the request that a socket has taken, and all that are due after it.
func (s *sockets) work(ctx context.Context, k *socket) {
	for more := true; more; more = ctx.Err() == nil && !k.needsTurn() && k.schedule.take(k.caller, s.now()) {
		idle := k.conn != nil && k.sent-k.free > time.Second
		err := s.ask(ctx, k)
		if idle && errors.Is(err, errUnheard) && isRead(k.schedule.plan.methodOf(k.item)) {
			err = s.ask(ctx, k) // nobody reads an idle socket, so only now does it show that the server has closed it
		}
		switch {
		case err == nil:
		case ctx.Err() != nil:
			k.abandon(s.now())
		default:
			if k.fail(s.now(), err); !k.schedule.paced() {
				_ = retry.Sleep(ctx, idlePause) // the loop looks at ctx
			}
		}
	}
}

var errUnheard = errors.New("no byte of an answer")

// ask makes one request, and counts it if an answer comes. The timeout includes the
// time to connect, because a server that stands still also ends no handshake.
func (s *sockets) ask(ctx context.Context, k *socket) error {
	deadline := s.start.Add(k.sent + s.timeout)
	if k.conn == nil {
		conn, err := s.dial(ctx, k.server(), deadline)
		if k.endTurn(); err != nil {
			return err
		}
		k.conn = conn
	}
	if k.buffer == nil {
		k.buffer = make([]byte, 64<<10)
	}
	conn, heard := k.conn, false
	err := conn.SetDeadline(deadline)
	if err == nil {
		stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) }) // it fails if the connection is closed, which is as good
		defer stop()
		_, err = conn.Write(k.request.Bytes())
	}
	for err == nil {
		var n int
		n, err = conn.Read(k.buffer)
		now := s.now()
		if heard = heard || n > 0; n > 0 {
			if done, reusable := k.receive(now, k.buffer[:n]); done {
				if !reusable {
					k.shut()
				}
				return nil
			}
		}
		if err == io.EOF && k.answer.end() {
			k.finish(now)
			k.shut()
			return nil
		}
	}
	k.shut()
	if !heard && reasonOf(err) != timedOut {
		return errors.Join(err, errUnheard)
	}
	return err
}

func (k *socket) shut() {
	if k.conn != nil {
		_ = k.conn.Close() // the answers that matter have been read
	}
	k.conn = nil
}

func (s *sockets) close() {
	for _, lane := range s.lanes {
		for _, k := range lane {
			k.shut()
		}
	}
}
