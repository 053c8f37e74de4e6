package http

import (
	"errors"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// A parked client waits in a crowd.
type parked struct {
	conn   *conn
	crowd  *crowd
	grant  *grant
	class  class
	client traffic.Client
	until  time.Time
	timer  *time.Timer
	found  func() // ends the look-out for the client's departure
	forget func() // ends the note that it waits
}

// errAway is the error of a handler whose request waits without it.
var errAway = errors.New("the request waits for a change")

// waitsWithOthers lets the request wait in a crowd, after its handler has returned. It does
// nothing and returns false if the wait is over already, or if the connection is needed for
// something else. Otherwise it takes over the grant.
func (c *call) waitsWithOthers(to registry.Subscribe, g *grant) bool {
	q, ok := c.question(g)
	if !ok || c.ctx.Request.Header.ConnectionClose() {
		return false
	}
	plain := c.ctx.Conn().(*conn)
	if plain.rest != nil {
		return false
	}
	if !to.Lists {
		c.noteReading()
	}
	m := &parked{conn: plain, grant: g, class: c.class, client: c.reader(), until: time.Now().Add(c.wait), forget: c.waits(to)}
	c.away = true
	plain.detach(c.ctx, func(err error) {
		if err != nil {
			m.count(traffic.Request{Outcome: traffic.Aborted})
			m.end()
			return
		}
		plain.port.server.crowds.join(m, q)
	})
	return true
}

// late is called when the client does not want to wait any longer, or has closed the
// connection. If it has closed only its own side, it still gets an answer.
func (m *parked) late() {
	if m.conn.port.server.crowds.leave(m) {
		m.again()
	}
}

// again lets the connection read the request once more, which is then answered at once.
func (m *parked) again() {
	m.end()
	m.conn.replay(m.crowd.request, m.grant)
}

// answer sends the answer, as far as the client takes it at once. If the node could not ask
// itself, the connection ends. So many clients share the text.
func (m *parked) answer(text []byte, sharers int) {
	const line = "HTTP/1.1 200"
	c := m.conn
	if len(text) < len(line) {
		m.count(traffic.Request{Outcome: traffic.Error})
		c.abort()
		return
	}
	status, _ := strconv.Atoi(string(text[len(line)-3 : len(line)]))
	c.port.server.shards[0].count(m.class, status)
	m.count(m.crowd.outcome)
	if sent := c.tryWrite(text); sent < len(text) {
		share := len(text) / sharers
		c.pinned = func() int { return share }
		c.sendLater(onePiece(asString(text[sent:])))
	}
}

func (m *parked) count(r traffic.Request) {
	if r.Outcome == traffic.None { // an operator has waited for a list
		return
	}
	r.Client = m.client
	m.conn.port.server.deps.Traffic.Count(&r)
}

// goOn sends what is left of the answer, and lets the connection read the next request.
func (m *parked) goOn() {
	m.end()
	m.conn.resume()
}

// end gives back what the client took up because it waited.
func (m *parked) end() {
	if m.crowd != nil {
		m.timer.Stop()
		m.found()
	}
	m.forget()
	m.grant.release()
	m.conn.port.leaveWait()
}
