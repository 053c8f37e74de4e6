package server

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/workers"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

const acceptPause = 50 * time.Millisecond // after the system has refused a connection

// A Port accepts the connections of one mirror, or of several. A connection belongs to the
// [Server] that its last request has chosen.
type Port struct {
	listener net.Listener
	mirrors  atomic.Pointer[[]*Server]
	unrouted *Server // has the connections of a shared port that have chosen no mirror; it only refuses
	running  sync.WaitGroup
	workers  *workers.Pool // serve the connections that cannot be parked

	tls       *tls.Config   // has the keys of session tickets, and leaves the rest to a mirror
	uncovered *rate.Limiter // of the log of the names that no certificate covers
}

// NewPort returns a port that owns a listener, and does nothing until [Port.Serve] is called. The control
// counts the connections that have chosen no mirror.
func NewPort(l net.Listener, d access.Mirror, log *slog.Logger) *Port {
	p := &Port{listener: l, unrouted: New("", d, Setup{Options: &mirror.Options{}}, log)}
	p.tls = &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: p.handshakeConfig}
	p.uncovered = rate.NewLimiter(rate.Every(logUncoveredAgain), logUncoveredAtOnce)
	p.workers = workers.New(&p.running, p.unrouted.serving.Done())
	return p
}

// Serve answers for these mirrors from now on, in the background. There must be at least one, and all or
// none must have TLS. The caller closes those of an earlier call that are not among them.
func (p *Port) Serve(mirrors ...*Server) {
	p.unrouted.Move(Setup{Options: &mirror.Options{}, LogsAccess: mirrors[0].setup.Load().logsAccess})
	if p.mirrors.Swap(&mirrors) == nil {
		p.running.Go(p.accept)
	}
}

// Addr returns the address of the listener.
func (p *Port) Addr() string { return p.listener.Addr().String() }

func (p *Port) accept() {
	for failing := false; ; {
		raw, err := p.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if failing != (err != nil) {
			failing = !failing
			p.unrouted.log.Warn("accepting connections", "listen", p.Addr(), "failing", failing, "error", err)
		}
		if err == nil {
			p.take(raw)
		} else if retry.Sleep(p.unrouted.serving, acceptPause) != nil {
			return
		}
	}
}

// take serves a connection, or refuses it for its number.
func (p *Port) take(raw net.Conn) {
	switch c := newConn(p, raw); {
	case c.guest == nil:
		c.turnAway()
	case !c.server.add(c):
		c.guest.Close()
		_ = raw.Close() // nothing was written
	case c.socket != nil:
		c.unpark = c.run
		c.socket.Go(c.unpark)
	default:
		p.workers.Go(c.run)
	}
}

func (p *Port) servers() []*Server {
	all := []*Server{p.unrouted}
	if mirrors := p.mirrors.Load(); mirrors != nil {
		all = append(all, *mirrors...)
	}
	return all
}

// Drain makes each connection end after its next answer, so that clients go to other nodes.
func (p *Port) Drain() {
	for _, s := range p.servers() {
		s.draining.Store(true)
	}
}

// Finish stops listening, and waits until the requests under way have ended, or ctx has. It does
// not wait for event streams and WebSockets, which have no end.
func (p *Port) Finish(ctx context.Context) {
	_ = p.listener.Close() // it may be closed already
	servers := p.servers()
	for _, s := range servers {
		s.stopServing()
	}
	for slices.ContainsFunc(servers, (*Server).busy) && retry.Sleep(ctx, finishPause) == nil {
	}
}

// Close stops listening, closes the mirrors, and waits for everything that the port has started.
func (p *Port) Close() {
	_ = p.listener.Close() // it may be closed already
	var closing sync.WaitGroup
	for _, s := range p.servers() {
		closing.Go(s.Close)
	}
	closing.Wait()
	p.running.Wait()
}
