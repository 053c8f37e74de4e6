package dns

import (
	"net"
	"net/netip"
	"runtime"
	"slices"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// longestQuery is more than any sensible query over UDP has.
const longestQuery = 4096

// A socket receives queries over UDP. One goroutine reads it, and any may send.
type socket struct {
	*net.UDPConn
	batches interface { // ipv4.Message and ipv6.Message are the same type
		ReadBatch([]ipv4.Message, int) (int, error)
		WriteBatch([]ipv4.Message, int) (int, error)
	}
	controlSize int     // of the control message that comes with a query; 0: none comes
	sources     sources // belongs to the goroutine that reads
}

// A returnPath says how a reply gets to its client.
type returnPath struct {
	client netip.AddrPort
	source []byte // the control message that sets the source address; nil: the kernel chooses
}

// newSocket prepares a socket. Clients only accept a reply from the address that
// they asked (RFC 2181, section 4.1), so a socket on a wildcard address lets the
// kernel report that address with each query. If the system cannot do that,
// newSocket returns an error and a socket that works otherwise.
func newSocket(udp *net.UDPConn) (c *socket, err error) {
	c = &socket{UDPConn: udp, sources: sources{}}
	local := udp.LocalAddr().(*net.UDPAddr).IP
	if local.To4() != nil {
		v4 := ipv4.NewPacketConn(udp)
		if c.batches = v4; local.IsUnspecified() {
			c.controlSize, err = len(ipv4.NewControlMessage(ipv4.FlagDst)), v4.SetControlMessage(ipv4.FlagDst, true)
		}
		return c, err
	}
	v6 := ipv6.NewPacketConn(udp)
	if c.batches = v6; local.IsUnspecified() {
		c.controlSize, err = len(ipv6.NewControlMessage(ipv6.FlagDst)), v6.SetControlMessage(ipv6.FlagDst, true)
	}
	return c, err
}

// send sends one reply. If the address that was asked cannot be a source, as a
// broadcast address cannot, the kernel chooses another. A client that is gone
// does not matter.
func (c *socket) send(reply []byte, back returnPath) {
	if back.source != nil {
		if _, _, err := c.WriteMsgUDPAddrPort(reply, back.source, back.client); err == nil {
			return
		}
	}
	_, _ = c.WriteToUDPAddrPort(reply, back.client)
}

// serve answers the datagrams of a socket. Only Linux has system calls for
// batches.
func (s *Server) serve(c *socket) {
	if runtime.GOOS == "linux" {
		s.serveBatches(c)
	} else {
		s.serveSingly(c)
	}
}

// serveSingly answers the datagrams of a socket, one after another.
func (s *Server) serveSingly(c *socket) {
	w, query, control := s.newWorker(), make([]byte, longestQuery), make([]byte, c.controlSize)
	reply := make([]byte, 0, mostSize+longestQuery)
	for s.ctx.Err() == nil {
		n, controlLength, _, client, err := c.ReadMsgUDPAddrPort(query, control)
		if err != nil {
			continue // the socket is closed, or a client has closed its own
		}
		back := returnPath{client, c.sources.of(control[:controlLength])}
		if reply = w.respond(reply[:0], query[:n], c, back); len(reply) > 0 {
			c.send(reply, back)
		}
	}
}

// respond writes the reply to a datagram into an empty buffer. It leaves the buffer
// empty if there is no reply, or if the reply may take long and is sent later.
func (w *worker) respond(buffer, query []byte, c *socket, back returnPath) []byte {
	w.s.stats.queries.Add(1)
	from := back.client.Addr().Unmap().WithZone("")
	reply, what := w.answer(buffer, query, from, 0, false)
	if what != answered && what != dropped {
		if w.s.slowly(query, from, datagram(&w.q, from), what, c, back) {
			return reply
		}
		w.lastResort = true
		reply, what = w.answer(buffer, query, from, 0, false)
		w.lastResort = false
		if what != answered { // the client tries again
			w.s.stats.refused.Add(1)
		}
	}
	w.s.count(w.request, from, reply)
	return reply
}

// slowly answers a datagram on a goroutine of its own, and sends a reply of at most
// limit bytes. It returns false if too many queries wait already. Registries,
// resolvers and Consul each have places of their own, so that one that is silent
// holds up only its own names.
func (s *Server) slowly(query []byte, from netip.Addr, limit int, what outcome, c *socket, back returnPath) bool {
	places, to := s.slow, s.forwarderFor(what)
	if to != nil {
		places = to.places
	}
	select {
	case places <- struct{}{}:
	default:
		return false
	}
	kept := slices.Clone(query)
	s.running.Go(func() {
		defer func() { <-places }()
		reply, next := []byte(nil), answered
		var request traffic.Request
		if to != nil {
			reply, request = to.forward(nil, kept, "udp", limit), s.forwarded(what)
		} else {
			w := s.newWorker()
			reply, next = w.answer(nil, kept, from, limit, true)
			request = w.request
		}
		if next == answered {
			s.count(request, from, reply)
			c.send(reply, back)
		} else if next != passedOn || !s.slowly(kept, from, limit, next, c, back) {
			s.stats.refused.Add(1)
			s.count(request, from, nil)
		}
	})
	return true
}
