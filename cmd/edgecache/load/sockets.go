package load

import (
	"cmp"
	"context"
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"
)

// sockets drive each connection from a goroutine of its own. They can do TLS,
// and work on every system.
type sockets struct {
	callers []*caller
	conns   []net.Conn // nil: closed
	tls     *tls.Config
	timeout time.Duration
}

// openSockets connects all callers that it can. Close must be called if there is
// no error.
func openSockets(ctx context.Context, callers []*caller, config *tls.Config, timeout time.Duration) (*sockets, error) {
	s := &sockets{callers: callers, conns: make([]net.Conn, len(callers)), tls: config, timeout: timeout}
	byServer := map[server][]int{}
	for i, c := range callers {
		byServer[c.server()] = append(byServer[c.server()], i)
	}
	var all sync.WaitGroup
	for to, indexes := range byServer {
		all.Go(func() {
			var err error
			for _, i := range indexes {
				if err == nil {
					s.conns[i], err = s.dial(ctx, to)
				}
				callers[i].unreached = err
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

func (s *sockets) dial(ctx context.Context, to server) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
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

// run makes the requests that are due from start until end.
func (s *sockets) run(ctx context.Context, start time.Time, end time.Duration) error {
	var all sync.WaitGroup
	errs := make([]error, len(s.callers))
	for i := range s.callers {
		all.Go(func() { errs[i] = s.drive(ctx, i, start, end) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// drive makes the requests of one caller.
func (s *sockets) drive(ctx context.Context, i int, start time.Time, end time.Duration) error {
	c := s.callers[i]
	alarm, err := newAlarm()
	if err != nil {
		return err
	}
	defer alarm.close()
	stop := context.AfterFunc(ctx, alarm.ring)
	defer stop()
	buffer := make([]byte, 64<<10)
	for {
		now := time.Since(start)
		due := c.schedule.next(now)
		if due >= end {
			return nil
		}
		if due > now {
			alarm.wait(due - now)
		}
		if now = time.Since(start); ctx.Err() != nil || now >= end+s.timeout {
			if c.schedule.every > 0 {
				c.abandon(due, min(now, end), now)
			}
			return nil
		}
		if !s.ask(ctx, i, due, start, buffer) && c.schedule.every == 0 {
			alarm.wait(idlePause)
		}
	}
}

// ask makes one request. It reports whether an answer came.
func (s *sockets) ask(ctx context.Context, i int, due time.Duration, start time.Time, buffer []byte) bool {
	c, err := s.callers[i], error(nil)
	request := c.begin(due, time.Since(start))
	if s.conns[i] == nil {
		if s.conns[i], err = s.dial(ctx, c.server()); err != nil {
			s.conns[i] = nil
			c.fail(time.Since(start), err)
			return false
		}
	}
	conn := s.conns[i]
	if err = conn.SetDeadline(time.Now().Add(s.timeout)); err == nil {
		stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) }) // it fails if the connection is closed, which is as good
		defer stop()
		_, err = conn.Write(request)
	}
	for err == nil {
		var n int
		n, err = conn.Read(buffer)
		now := time.Since(start)
		if n > 0 {
			if done, reusable := c.receive(now, buffer[:n]); done {
				if !reusable {
					s.shut(i)
				}
				return true
			}
		}
		if err == io.EOF && c.answer.end() {
			c.finish(now)
			s.shut(i)
			return true
		}
	}
	s.shut(i)
	if ctx.Err() == nil { // else the user did not want to wait for the answer
		c.fail(time.Since(start), err)
	}
	return false
}

func (s *sockets) shut(i int) {
	_ = s.conns[i].Close() // the answers that matter have been read
	s.conns[i] = nil
}

func (s *sockets) close() {
	for i, conn := range s.conns {
		if conn != nil {
			s.shut(i)
		}
	}
}
