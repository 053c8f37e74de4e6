package dns

import (
	"net"

	"golang.org/x/net/ipv4"
)

// batchSize is how many datagrams one system call reads or writes.
const batchSize = 32

// serveBatches answers the datagrams of a socket, many at a time.
func (s *Server) serveBatches(c *socket) {
	w, queries, replies := s.newWorker(), make([]ipv4.Message, batchSize), make([]ipv4.Message, batchSize)
	for i := range batchSize {
		queries[i] = ipv4.Message{Buffers: [][]byte{make([]byte, longestQuery)}, OOB: make([]byte, c.controlSize)}
		replies[i] = ipv4.Message{Buffers: [][]byte{make([]byte, 0, mostSize+longestQuery)}}
	}
	for s.ctx.Err() == nil {
		read, err := c.batches.ReadBatch(queries, 0)
		if err != nil {
			continue // the socket is closed, or a client has closed its own
		}
		n := 0
		for i := range read {
			q, r := &queries[i], &replies[n]
			back := returnPath{q.Addr.(*net.UDPAddr).AddrPort(), c.sources.of(q.OOB[:q.NN])}
			if r.Buffers[0] = w.respond(r.Buffers[0][:0], q.Buffers[0][:q.N], c, back); len(r.Buffers[0]) > 0 {
				r.Addr, r.OOB = q.Addr, back.source
				n++
			}
		}
		c.sendBatch(replies[:n])
	}
}

// sendBatch sends all replies, also those after one that fails.
func (c *socket) sendBatch(replies []ipv4.Message) {
	for len(replies) > 0 {
		sent, err := c.batches.WriteBatch(replies, 0)
		if err != nil { // it concerns the first reply, see sendmmsg(2)
			first := &replies[0]
			c.send(first.Buffers[0], returnPath{first.Addr.(*net.UDPAddr).AddrPort(), first.OOB})
			sent = 1
		}
		replies = replies[sent:]
	}
}
