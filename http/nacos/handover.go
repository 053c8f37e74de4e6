package nacos

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	// unreadyTime lets a load balancer notice that the node drains, before clients look for another.
	unreadyTime = 3 * time.Second

	// redoTime is a little more than the clients for Java and Go need to register again on a new connection.
	redoTime = 4 * time.Second

	// retryTime is the longest pause of a client that has just begun to look for a server.
	retryTime = time.Second
)

// Drain lets no client come, and soon ends the connections of those with instances, so that they go to
// another node. Their instances stay in Nacos meanwhile, so [Server.AwaitHandover] must follow Close.
func (s *Server) Drain() {
	s.draining.Store(true)
	end := time.Now().Add(s.options.Handover)
	for _, cl := range s.allClients() {
		if l := cl.link.Load(); s.options.Handover > 0 && l.hasInstances() && l.untie() {
			s.links.Go(func() { cl.handOver(l, end) })
		}
	}
}

// AwaitHandover returns when the node holds no instance in Nacos any more. It needs no other part of the node.
func (s *Server) AwaitHandover() { s.links.Wait() }

// handOver keeps a link until its client has had the time to register through another node.
func (cl *client) handOver(l *link, end time.Time) {
	defer l.cancel()
	s := cl.server
	if retry.Sleep(cl.ctx, unreadyTime) != nil {
		return
	}
	cl.end()
	if !l.hasInstances() {
		return
	}
	// The Python client registers again only every 30 s.
	if !bytes.Contains(cl.setup.Load().Body, []byte(`"Nacos-Python-Client:`)) {
		_ = retry.Sleep(l.ctx, min(redoTime, time.Until(end))) // the link ends either way
		return
	}
	// A client that keeps coming back knows no other node, and needs this one to restart soon.
	if retry.Sleep(l.ctx, min(2*retryTime, time.Until(end))) == nil && !s.isRefusing(cl.from) {
		s.log.Info("keeping a client's instances in Nacos until it has registered elsewhere", "client", cl.from, "for", time.Until(end).Round(time.Second))
		_ = retry.Sleep(l.ctx, time.Until(end))
	}
}

func (s *Server) noteRefusal(of netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused[of] = time.Now()
}

// isRefusing reports whether a client at this address has just tried to connect.
func (s *Server) isRefusing(of netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.refused[of]) < retryTime
}
