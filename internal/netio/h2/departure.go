package h2

import (
	"time"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
)

const (
	leastHeld = 100 * time.Millisecond // for the requests that are on their way, or about to be sent
	mostHeld  = 500 * time.Millisecond // for the slowest answer
	// quietWithin is how long a connection that is to end may go on taking streams.
	quietWithin = 2 * time.Second
)

// A departure ends a connection at a moment when the client waits for nothing, because Java's
// HttpClient before JDK-8335181 fails each request that is under way when GOAWAY comes.
//
// A client with several threads has no such moment, so a departure makes one. At first it holds back
// the end of each answer. Then each thread comes to wait, and all ends leave together with GOAWAY.
// The connection's lock protects it.
type departure struct {
	conn   *conn
	since  time.Time
	held   []*core.Stream
	inVain bool // the client goes on asking, so it does not wait for what is held
}

func depart(c *conn) *departure {
	d := &departure{conn: c, since: time.Now()}
	for _, after := range []time.Duration{leastHeld, mostHeld} {
		time.AfterFunc(after, func() {
			c.mu.Lock()
			defer c.unlock()
			d.proceed()
		})
	}
	return d
}

// begin is told of each further stream.
func (d *departure) begin() {
	d.inVain = time.Since(d.since) >= leastHeld
	d.proceed()
}

// finish takes a stream with which the port has done.
func (d *departure) finish(s *core.Stream) {
	d.held = append(d.held, s)
	d.proceed()
}

// proceed ends the streams that are held when it is time, and sends GOAWAY if that leaves none.
func (d *departure) proceed() {
	c, unanswered := d.conn, d.conn.core.Open()
	for _, s := range d.held {
		if s.Err() == nil {
			unanswered--
		}
	}
	hold := mostHeld
	if unanswered == 0 {
		hold = leastHeld
	}
	if time.Since(d.since) < hold && !d.inVain {
		return
	}
	for _, s := range d.held {
		c.finishLocked(s)
	}
	if d.held = nil; unanswered == 0 {
		c.warnLocked()
	}
}

// overdue reports whether a quiet moment is no longer worth the wait.
func (d *departure) overdue() bool { return time.Since(d.since) >= quietWithin }
