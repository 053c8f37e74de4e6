package copies

import (
	"encoding/binary"
	"net/http"

	"github.com/edgecache/edgecache/internal/netio/wire"
)

// A response that a mirror does not store goes to the one client whose question has fetched it,
// see ask.Question.Own. Its head precedes the answer, and its body follows as the client reads
// it, because the body may be huge or endless.

// longestHead bounds the frame with the head. The leaf passes the request for a longer one.
const longestHead = 1 << 20

func appendHead(b []byte, resp *http.Response) []byte {
	b = binary.AppendUvarint(appendCount(b, resp.StatusCode), uint64(resp.ContentLength+1))
	for name, lines := range resp.Header {
		for _, line := range lines {
			b = wire.AppendText(wire.AppendText(b, name), line)
		}
	}
	return b
}

func readHead(r *wire.Reader) *http.Response {
	status, length := r.Uvarint(), int64(r.Uvarint())-1
	if status < http.StatusOK || status > 999 || length < -1 {
		r.Fail("a response with status %d and length %d", status, length)
	}
	resp := &http.Response{StatusCode: int(status), ContentLength: length, Header: http.Header{}}
	for r.Left() > 0 && r.Err == nil {
		resp.Header.Add(r.Text(longestHead), r.Text(longestHead))
	}
	return resp
}

// handDown sends the head of a response, and starts to send its body.
func (c *child) handDown(id uint64, resp *http.Response) {
	head := appendHead(binary.AppendUvarint([]byte{kindOwnHead}, id), resp)
	if len(head) > longestHead {
		resp.Body.Close()
		return
	}
	c.bodies.Give(id, resp.Body, func() { c.sendInTurn(id, head) })
}

// sendInTurn returns when a head has left, because its body and its answer take other lanes. One
// head waits at a time, so that answers get their turn.
func (c *child) sendInTurn(id uint64, head []byte) {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	c.conn.Deliver(c.laneFor(&job{id: id}, len(head)), head)
}

// takeOwn acts on a frame with the head of a response.
func (l *Leaf) takeOwn(s *session, body []byte) error {
	r := wire.Read(body)
	id, resp := r.Uvarint(), readHead(&r)
	l.mu.Lock()
	give := s.waiting[id].own
	l.mu.Unlock()
	if give != nil && r.Err == nil {
		resp.Body = s.bodies.Take(id)
	}
	if resp.Body == nil {
		r.Fail("a response for which no client has asked")
		return garbled(&r)
	}
	give(resp)
	return nil
}
