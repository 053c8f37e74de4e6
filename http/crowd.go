package http

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// A crowd are the clients that wait for a change with the same request. The node sends
// this request to itself, once for all of them, and passes on the answer. So a client that
// waits costs little more than its connection, and a change is looked up and written down
// once, however many wait for it.
type crowd struct {
	question
	ctx     context.Context // of the node's own request; ends when nobody waits any more
	stop    context.CancelFunc
	members map[*parked]struct{} // protected by crowds.mu
	outcome traffic.Request      // of the node's own request, once that has ended
}

// crowds are those of a server.
type crowds struct {
	mu         sync.Mutex // protects the field below, and the members of each crowd
	byQuestion map[question]*crowd
}

// join lets a client wait for the answer to a question.
func (cs *crowds) join(m *parked, q question) {
	s := q.port.server
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.byQuestion[q]
	if c == nil {
		c = &crowd{question: q, members: map[*parked]struct{}{}}
		c.ctx, c.stop = context.WithCancel(s.base)
		cs.byQuestion[q] = c
		s.wg.Go(c.ask)
	}
	c.members[m] = struct{}{}
	m.crowd = c
	m.found = m.conn.onGone(m.late)
	m.timer = time.AfterFunc(time.Until(m.until), m.late)
}

// leave ends a membership. It returns false if the crowd has its answer already.
func (cs *crowds) leave(m *parked) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := m.crowd
	if _, waits := c.members[m]; !waits {
		return false
	}
	delete(c.members, m)
	if len(c.members) == 0 {
		delete(cs.byQuestion, c.question)
		c.stop()
	}
	return true
}

// end returns who waits for the answer. Whoever comes later asks again.
func (cs *crowds) end(c *crowd) map[*parked]struct{} {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.byQuestion[c.question] == c {
		delete(cs.byQuestion, c.question)
	}
	members := c.members
	c.members = nil
	return members
}

// ask sends the request to this node, and the answer to all who wait.
func (c *crowd) ask() {
	defer c.stop()
	s := c.port.server
	own := &ownClient{request: c.request}
	asks := c.port.newConn(own, c.client, nil, c.port.sparing.Load())
	asks.crowd = c
	asks.serve(asks)
	members := s.crowds.end(c)
	if !c.client.IsValid() && s.reader.personal() { // a filter was added meanwhile
		lowprio.ForEach(&s.fanOuts, maps.Keys(members), (*parked).again)
		return
	}
	lowprio.ForEach(&s.fanOuts, maps.Keys(members), func(m *parked) { m.answer(own.answer, len(members)) })
	lowprio.ForEach(&s.fanOuts, maps.Keys(members), (*parked).goOn)
}
