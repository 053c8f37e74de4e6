package tools

import (
	"context"
	"maps"
	"net/http"
	"sync"
)

const changedOne = "notifications/tools/list_changed"

// A session is a talk that stays open, so that the server can announce changes.
// Lists are read in it too, because some servers have room for only one.
type session struct {
	talk    *talk
	changed chan struct{} // has a value if a change was announced since somebody took the last one
	answers chan *message // those that came on the stream
	ended   chan struct{} // closed when the stream has ended
	close   func()        // ends the session, and waits for its goroutine
}

// newSession reads a talk's stream of events until that ends. cancel must end the
// context of the talk.
func newSession(ctx context.Context, cancel context.CancelFunc, t *talk, stream *events) *session {
	s := &session{talk: t, changed: make(chan struct{}, 1), answers: make(chan *message, 16), ended: make(chan struct{})}
	s.close = sync.OnceFunc(func() {
		cancel()
		<-s.ended
		t.close(context.WithoutCancel(ctx)) // a server that is not told keeps the session
	})
	go func() {
		defer close(s.ended)
		s.read(ctx, stream)
	}()
	return s
}

// read handles what the server sends by itself. The server may send any number of
// events, but none that is larger than a whole list may be.
func (s *session) read(ctx context.Context, stream *events) {
	for {
		stream.a.left = int64(stream.a.limit)
		ev, err := stream.next()
		if err != nil {
			return
		}
		m, err := parseMessage(ev.data)
		switch {
		case err != nil: // it is no message for this client
		case m.Method == changedOne:
			offer(s.changed, struct{}{})
		case m.Method == "":
			offer(s.answers, m)
		case m.Method == "ping": // a server ends a session whose client does not answer
			if s.talk.pong(ctx, m.ID) != nil {
				return
			}
		}
	}
}

// offer sends a value unless the channel is full.
func offer[T any](to chan<- T, value T) {
	select {
	case to <- value:
	default:
	}
}

// borrow returns a talk for one list. It has its own allowance and the credentials
// of now. The caller must have the turn of the server, and must not close the talk.
func (s *session) borrow(header http.Header) *talk {
	t := *s.talk
	t.header, t.may = t.header.Clone(), newAllowance(t.may.limit)
	maps.Copy(t.header, header)
	if t.way != waySSE {
		return &t
	}
	for len(s.answers) > 0 { // nobody waits for these
		<-s.answers
	}
	t.await = func(ctx context.Context, id string) (*message, error) {
		for {
			select {
			case m := <-s.answers:
				if m.answers(id) {
					return m, t.may.take(len(m.Result))
				}
			case <-s.ended:
				return nil, errStreamEnded
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
	return &t
}
