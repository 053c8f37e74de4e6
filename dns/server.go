package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/edgecache/edgecache/internal/base/seeded"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// A Server answers over UDP and TCP.
type Server struct {
	o       Options
	ttl     uint32
	serial  uint32
	worst   registry.Health // of the instances in answers
	domains []domain
	views   atomic.Pointer[map[string]*view] // by registry; the map is replaced, never changed
	ports   registry.Owner                   // of the layout with all endpoints, which only queries for named ports make
	read    registry.Owner                   // of the layout that is kept with each record

	asked  unmatched.Patterns[string] // the domains that are not there by default
	random seeded.Source              // seeds the shuffles of the workers

	guests    guests
	resolvers *forwarder // for names outside of the domains
	consul    *forwarder // for names that only Consul knows

	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	running sync.WaitGroup
	slow    chan struct{} // has an element for each query that waits for a registry
	streams atomic.Int64  // open connections over TCP
	idle    time.Duration // how long one of them may be idle
	crowded time.Duration // the same once there are many

	closers []io.Closer
	addr    string
	bound   netip.Addr // the host of addr
	stats   counters
}

// A domain is one of the options, prepared for comparisons.
type domain struct {
	text   string
	labels int
}

type counters struct{ queries, failed, refused atomic.Uint64 }

// Stats has the number of queries since the start.
type Stats struct {
	Queries uint64
	Failed  uint64 // answered with SERVFAIL
	Refused uint64 // dropped, because too many waited already
}

const (
	mostSlow    = 4096 // queries that wait for registries at a time
	mostStreams = 1024
	idleStream  = 10 * time.Second // how long a client may keep a connection without a query, while there are few
	idleCrowded = time.Second      // the same once half of the connections are taken, so that idle clients lock out nobody for long
	readWithin  = 5 * time.Second  // how long one query may take to arrive
)

// New returns a server that is not open yet.
func New(o Options) (*Server, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Timeout = cmp.Or(o.Timeout, 2*time.Second)
	o.Traffic = cmp.Or(o.Traffic, traffic.NewLedger())
	if o.Datacenters == nil {
		fixed := datacenter.New(o.Datacenter, "")
		o.Datacenters = func() *datacenter.Map { return fixed }
	}
	s := &Server{o: o, ttl: uint32(o.TTL / time.Second), serial: uint32(time.Now().Unix()), slow: make(chan struct{}, mostSlow), idle: idleStream, crowded: idleCrowded}
	s.views.Store(&map[string]*view{})
	s.resolvers, s.consul = newForwarder(s, o.Forward), newForwarder(s, o.Consul)
	s.worst = registry.HealthWarning
	if o.OnlyPassing {
		s.worst = registry.HealthPassing
	}
	for _, d := range o.Domains {
		text := strings.ToLower(strings.Trim(d, "."))
		s.domains = append(s.domains, domain{text, strings.Count(text, ".") + 1})
		if !slices.Contains(Defaults().Domains, text+".") {
			s.asked.Add("dns.domains", d, func(domain string) bool { return domain == text })
		}
	}
	s.guests.named = networksOf(o.ForwardFor)
	for i, network := range s.guests.named {
		s.guests.patterns.Add("dns.forward_for", o.ForwardFor[i], network.Contains)
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// Open binds the address, and begins to answer.
func (s *Server) Open() error {
	l, sockets, err := bind(s.o.Listen)
	if _, port, _ := net.SplitHostPort(s.o.Listen); port == "0" {
		for tries := 0; err != nil && tries < 8; tries++ { // a port that is free for TCP may be taken for UDP
			l, sockets, err = bind(s.o.Listen)
		}
	}
	if err != nil {
		return fmt.Errorf("dns.listen: %w", err)
	}
	s.closers, s.addr, s.bound = append(s.closers, l), l.Addr().String(), addrOf(l.Addr())
	for i, udp := range sockets {
		s.closers = append(s.closers, udp)
		c, err := newSocket(udp)
		if err != nil && i == 0 {
			s.o.Logger.Warn("dns: a reply may come from another address than was asked; name one address in dns.listen", "listen", s.addr, "error", err)
		}
		s.running.Go(func() { s.serve(c) })
	}
	s.running.Go(func() { s.accept(l) })
	return nil
}

// bind opens the same port for TCP and UDP, or nothing.
func bind(address string) (net.Listener, []*net.UDPConn, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, err
	}
	sockets, err := listen(l.Addr().String())
	if err != nil {
		for _, c := range sockets {
			err = errors.Join(err, c.Close())
		}
		return nil, nil, errors.Join(err, l.Close())
	}
	return l, sockets, nil
}

// Addr returns the address of the open server.
func (s *Server) Addr() string { return s.addr }

// Close ends the server, and waits for what runs.
func (s *Server) Close() error {
	s.stop()
	var errs []error
	for _, c := range s.closers {
		errs = append(errs, c.Close())
	}
	s.closers = nil
	s.running.Wait()
	return errors.Join(errs...)
}

// Stats returns the counters.
func (s *Server) Stats() Stats {
	return Stats{Queries: s.stats.queries.Load(), Failed: s.stats.failed.Load(), Refused: s.stats.refused.Load()}
}

// Unmatched returns the domains and networks that no query has matched.
func (s *Server) Unmatched() []registry.Unmatched {
	return append(s.asked.Unmatched(), s.guests.patterns.Unmatched()...)
}

// domainOf returns how many labels of the question belong to a domain of this
// server, or 0 if its name is below none.
func (s *Server) domainOf(q *question) int {
	for i := range s.domains {
		d := &s.domains[i]
		if at := q.labels - d.labels; at >= 0 && string(q.between(at, q.labels)) == d.text {
			s.asked.Try(d.text)
			return d.labels
		}
	}
	return 0
}

// asString returns the bytes as a string, which is valid as long as nobody
// changes them.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// accept serves connections over TCP.
func (s *Server) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if s.ctx.Err() != nil {
			return
		}
		if err != nil { // no descriptors are left, for example
			time.Sleep(10 * time.Millisecond)
			continue
		}
		if s.streams.Add(1) > mostStreams {
			s.streams.Add(-1)
			s.stats.refused.Add(1)
			_ = c.Close() // the client tries again
			continue
		}
		s.running.Go(func() {
			defer s.streams.Add(-1)
			s.stream(c)
		})
	}
}

// stream answers the queries of one connection, in their order.
func (s *Server) stream(c net.Conn) {
	ended := context.AfterFunc(s.ctx, func() { _ = c.Close() })
	defer ended()
	defer c.Close()
	from := addrOf(c.RemoteAddr())
	w, head, query, reply := s.newWorker(), make([]byte, 2), []byte(nil), []byte(nil)
	for {
		idle := s.idle
		if s.streams.Load() > mostStreams/2 {
			idle = s.crowded
		}
		_ = c.SetReadDeadline(time.Now().Add(idle)) // an error shows when reading
		if _, err := io.ReadFull(c, head); err != nil {
			return
		}
		n := int(head[0])<<8 | int(head[1])
		query = append(query[:0], make([]byte, n)...)
		_ = c.SetReadDeadline(time.Now().Add(readWithin))
		if _, err := io.ReadFull(c, query); err != nil {
			return
		}
		s.stats.queries.Add(1)
		var what outcome
		reply, what = w.answer(append(reply[:0], 0, 0), query, from, longestReply, true)
		if to := s.forwarderFor(what); to != nil {
			reply = to.forward(reply, query, "tcp", longestReply)
			w.request = s.forwarded(what)
		}
		s.count(w.request, from, reply[2:])
		if what == dropped || len(reply) <= 2 {
			return
		}
		reply[0], reply[1] = byte((len(reply)-2)>>8), byte(len(reply)-2)
		_ = c.SetWriteDeadline(time.Now().Add(readWithin))
		if _, err := c.Write(reply); err != nil {
			return
		}
	}
}

const longestReply = 1<<16 - 1

func addrOf(a net.Addr) netip.Addr {
	at, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Addr{}
	}
	return at.Addr().Unmap()
}
