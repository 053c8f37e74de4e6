package http

import (
	"context"
	"io"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/internal/base/lowprio"
)

// An audience are the clients that watch the same with the same request. Once a client knows
// the present state, one stream sends the further events to all of them. So a client costs
// little more than its connection, and a change is looked up and written down once.
type audience struct {
	question
	stream *stream
	leave  context.CancelFunc // ends the stream
	events []byte             // that were not sent yet
	seats  map[*seat]struct{} // protected by audiences.mu
}

// audiences are those of a server.
type audiences struct {
	mu         sync.Mutex // protects the field below, and the seats of each audience
	byQuestion map[question]*audience
}

// A seat is one client that watches.
type seat struct {
	conn     *conn
	audience *audience
	found    func() // ends the look-out for the client's departure
	end      func() // gives back what the client took up
}

// mostUnsent is how many bytes of events are gathered before they are sent.
const mostUnsent = 64 << 10

// joins lets another stream send the further events of this client, or this one those of
// others. It does nothing and returns false if the client does not know the present state.
func (w *stream) joins() bool {
	if w.seat == nil || len(w.failed)+len(w.withheld) > 0 {
		return false
	}
	s, t := w.server, w.seat
	s.audiences.mu.Lock()
	defer s.audiences.mu.Unlock()
	if len(w.sub.Wake()) > 0 || w.filters.outdated() || w.ctx.Err() != nil {
		return false
	}
	if len(w.unsteady) > 0 && w.moves != w.filters.moves.Load() { // the others may have heard a later verdict
		return false
	}
	a := s.audiences.byQuestion[w.question]
	if a == nil || a.stream.ctx.Err() != nil {
		a = &audience{question: w.question, stream: w, seats: map[*seat]struct{}{}}
		s.audiences.byQuestion[a.question] = a
		w.ctx, a.leave = context.WithCancel(w.question.grant.ctx)
		w.eventWriter, w.audience, w.seat, w.judged.conn = &eventWriter{to: a, buffers: s.buffers}, a, nil, nil
		s.wg.Go(a.follow)
	} else {
		w.sub.Close() // the other stream hears of all further changes
	}
	a.seats[t], t.audience, t.conn.pinned = struct{}{}, a, nil
	t.found = t.conn.onGone(t.gone)
	return true
}

// leave takes a client out of its audience. It returns false if it is not there any more.
func (as *audiences) leave(t *seat) bool {
	as.mu.Lock()
	defer as.mu.Unlock()
	a := t.audience
	if _, there := a.seats[t]; !there {
		return false
	}
	delete(a.seats, t)
	if len(a.seats) == 0 {
		if as.byQuestion[a.question] == a {
			delete(as.byQuestion, a.question)
		}
		a.leave()
	}
	t.found()
	return true
}

// gone ends a watch. It is also called when the client has closed the connection, perhaps
// only its own side.
func (t *seat) gone() {
	if t.conn.port.server.audiences.leave(t) {
		t.conn.tryWrite(lastChunk)
		t.end()
		_ = t.conn.Close()
	}
}

// follow sends events until nobody is left, the grant ends, or the server closes.
func (a *audience) follow() {
	s := a.port.server
	defer s.guardWorker()
	defer func() {
		a.leave()
		a.stream.sub.Close()
		for _, t := range s.audiences.present(a) {
			t.gone()
		}
	}()
	a.stream.goOn()
}

// present returns the clients of an audience.
func (as *audiences) present(a *audience) []*seat {
	as.mu.Lock()
	defer as.mu.Unlock()
	seats := make([]*seat, 0, len(a.seats))
	for t := range a.seats {
		seats = append(seats, t)
	}
	return seats
}

// Write implements io.Writer for the stream.
func (a *audience) Write(b []byte) (int, error) {
	a.events = append(a.events, b...)
	return len(b), nil
}

// send sends whole events to all. A client that does not take them at once gets a stream of
// its own, and so does not hold up the others.
func (a *audience) send() {
	if len(a.events) == 0 {
		return
	}
	chunk := appendChunk(nil, a.events)
	a.events = nil // an idle audience keeps no buffer
	s := a.port.server
	if !a.client.IsValid() && s.reader.personal() { // a filter was added meanwhile
		a.leave() // the clients come again, and each then gets its own answers
		return
	}
	as := &s.audiences
	lowprio.ForEach(&s.fanOuts, slices.Values(as.present(a)), func(t *seat) {
		if sent := t.conn.tryWrite(chunk); sent < len(chunk) && as.leave(t) {
			a.apart(t, chunk[sent:])
		}
	})
}

// apart gives a client a stream of its own. It begins with the rest of what the others have.
func (a *audience) apart(t *seat, rest []byte) {
	s, w := a.port.server, *a.stream
	w.to.Resume = s.reader.resumable(&w.to, w.token)
	w.sub = s.reader.subscribe(w.to, w.attrs)
	w.footprint = t.conn.footprintOf(w.sub)
	w.names, w.failed, w.sent = nil, map[string]bool{}, map[string]told{}
	w.withheld, w.unsteady, w.asking = map[string]bool{}, map[string]bool{}, nil
	w.audience, w.seat, w.judged.conn = nil, &seat{conn: t.conn, end: t.end}, t.conn
	s.wg.Go(func() {
		var done func()
		w.ctx, done = a.grant.whileThere(t.conn)
		defer done()
		s.sendChunks(t.conn, rest, func(out io.Writer) bool {
			return w.sendTo(&eventWriter{to: out, buffers: s.buffers}, t.end)
		})
	})
}
