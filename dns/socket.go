package dns

import (
	"net"
	"net/netip"
	"runtime"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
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
	switch what {
	case answered:
		w.s.note(reply)
		return reply
	case later, foreign:
		w.s.slowly(query, from, what, func(reply []byte) { c.send(reply, back) })
	}
	return buffer
}

// slowly answers a datagram on a goroutine of its own, and sends the reply. If
// too many wait already, the client gets none, and tries again.
func (s *Server) slowly(query []byte, from netip.Addr, what outcome, send func(reply []byte)) {
	query = append([]byte(nil), query...)
	select {
	case s.slow <- struct{}{}:
	default:
		s.stats.refused.Add(1)
		return
	}
	s.running.Go(func() {
		defer func() { <-s.slow }()
		var reply []byte
		if what == foreign {
			reply = s.forward(nil, query, "udp")
		} else {
			reply, _ = s.newWorker().answer(nil, query, from, 0, true)
		}
		if len(reply) > 0 {
			s.note(reply)
			send(reply)
		}
	})
}
