package copies

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/netio/transfer"
	"github.com/edgecache/edgecache/internal/netio/wire"
	"github.com/edgecache/edgecache/registry"
)

// A LeafCache is the cache of a leaf.
type LeafCache interface {
	Time() time.Duration
	InMemory(registry.Key) *registry.Record
	Pushed(ask.Answer)
	Heard(ask.News)
}

// LeafOptions configure a [Leaf].
type LeafOptions struct {
	// Position is that of package lease.
	Position func(stamp uint64) (registry.Position, bool)
	// Inherit applies what [ParentOptions.Heritage] has returned. An error ends the connection.
	Inherit func(heritage []byte) error
}

const (
	// gatherFor is how long a question for which no client waits may wait for others.
	gatherFor = 20 * time.Millisecond
	// reconnectWithin is how long after the start, or after the end of a connection, questions
	// wait for the next one. After that they fail at once.
	reconnectWithin = 2 * time.Second
	// silenceTimeout is how long a parent may send nothing, besides the timeout of a question.
	silenceTimeout = 10 * time.Second
)

// A Leaf asks the parent for the cache. It is a [link.Handler], and with the leaf of package
// lease it is the cache's cluster.
type Leaf struct {
	opts    LeafOptions
	cache   LeafCache
	warming chan struct{} // has a value for each question that only warms; the rest of the window is for clients

	mu          sync.Mutex    // protects the fields below, and those of the session that say so
	session     *session      // nil: there is no connection, or its parent has not said its registries
	changed     chan struct{} // closed when session is set
	lostAt      time.Time
	connections uint64

	reading *session // only the calls of a handler use it
}

// A session is what a leaf keeps for one connection.
type session struct {
	conn   *link.Conn
	number uint64
	bodies *transfer.Mux
	slots  chan struct{} // has a value for each unanswered question

	// Leaf.mu protects these.
	lastID   uint64
	waiting  map[uint64]waiter
	gathered []byte // questions that are not sent yet
	timer    *time.Timer

	// Only the calls of a handler use these.
	order  uint64
	recent recent
}

// A waiter takes what the parent sends for one question.
type waiter struct {
	answer chan ask.Answer
	own    func(*http.Response)
}

// NewLeaf returns a leaf that must be opened before it gets a connection or a question.
func NewLeaf(o LeafOptions) *Leaf {
	return &Leaf{opts: o, changed: make(chan struct{}), warming: make(chan struct{}, Window/2)}
}

// Open gives the leaf its cache.
func (l *Leaf) Open(c LeafCache) { l.cache, l.lostAt = c, time.Now() }

// Ask returns the parent's answer, however long the link takes for it. If the connection ends
// meanwhile, it asks the next parent.
func (l *Leaf) Ask(ctx context.Context, q ask.Question) (ask.Answer, error) {
	if q.Warms {
		select {
		case l.warming <- struct{}{}:
			defer func() { <-l.warming }()
		case <-ctx.Done():
			return ask.Answer{}, ctx.Err()
		}
	}
	for {
		s, err := l.awaitSession(ctx)
		if err != nil {
			return ask.Answer{}, err
		}
		if a, err := l.askOn(ctx, s, q); err != errEnded {
			return a, err
		}
		l.lose(s)
	}
}

var errEnded = errors.New("the connection has ended")

func (l *Leaf) askOn(ctx context.Context, s *session, q ask.Question) (ask.Answer, error) {
	defer s.conn.Expect()()
	silence, progress := time.NewTicker(q.Timeout+silenceTimeout), s.conn.Progress()
	defer silence.Stop()
	slots, answer := s.slots, make(chan ask.Answer, 1)
	var err error
	for err == nil {
		select {
		case slots <- struct{}{}:
			slots = nil
			l.send(s, q, answer)
		case a := <-answer:
			if a.Key != q.Key {
				return ask.Answer{}, errGarbled
			}
			return a, nil
		case <-s.conn.Context().Done():
			return ask.Answer{}, errEnded
		case <-silence.C:
			if s.conn.Progress() == progress {
				err = context.DeadlineExceeded
			}
			progress = s.conn.Progress()
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return ask.Answer{}, fmt.Errorf("the parent %s does not answer: %w", s.conn.Peer().Name, err)
}

func (l *Leaf) awaitSession(ctx context.Context) (*session, error) {
	for {
		l.mu.Lock()
		s, changed, left := l.session, l.changed, reconnectWithin-time.Since(l.lostAt)
		l.mu.Unlock()
		switch {
		case s != nil:
			return s, nil
		case left <= 0:
			return nil, ask.ErrNoParent
		}
		select {
		case <-changed:
		case <-time.After(left):
		case <-ctx.Done():
			return nil, ask.ErrNoParent
		}
	}
}

func (l *Leaf) send(s *session, q ask.Question, answer chan ask.Answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.lastID++
	s.waiting[s.lastID] = waiter{answer, q.Own}
	if !q.Renews || q.Headers != "" {
		head := []byte{kindQuestions}
		if q.Headers != "" {
			head = wire.AppendText([]byte{kindRequest}, q.Headers)
		}
		s.conn.SendIn(link.Small, appendQuestion(appendTimes(head, l.cache.Time()), &question{s.lastID, q}))
		return
	}
	switch s.gathered = appendQuestion(s.gathered, &question{s.lastID, q}); {
	case len(s.gathered) >= link.Piece:
		l.flushLocked(s)
	case s.timer == nil:
		s.timer = time.AfterFunc(gatherFor, func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.flushLocked(s)
		})
	}
}

func (l *Leaf) flushLocked(s *session) {
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
	if len(s.gathered) > 0 {
		s.conn.SendIn(link.Later, append(appendTimes([]byte{kindQuestions}, l.cache.Time()), s.gathered...))
		s.gathered = s.gathered[:0]
	}
}

func (l *Leaf) lose(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.session == s {
		l.session, l.changed, l.lostAt = nil, make(chan struct{}), time.Now()
	}
}

// Connected implements [link.Handler].
func (l *Leaf) Connected(c *link.Conn) {
	l.connections++
	l.reading = &session{conn: c, number: l.connections, slots: make(chan struct{}, Window),
		waiting: map[uint64]waiter{}, bodies: bodiesUp(c)}
}

// Ended implements [link.Handler].
func (l *Leaf) Ended(*link.Conn, error) {
	l.lose(l.reading)
	l.reading.bodies.Close()
	l.reading = nil
}

// Received implements [link.Handler].
func (l *Leaf) Received(c *link.Conn, frame []byte) {
	s, kind, body := l.reading, frame[0], frame[1:]
	var err error
	switch {
	case kind == link.KindBodies:
		err = s.bodies.Receive(frame)
	case kind == kindOwnHead:
		err = l.takeOwn(s, body)
	case kind == kindHeritage:
		err = l.inherit(s, body)
	case kind == kindAnswers:
		err = l.take(s, body)
	}
	if err != nil {
		c.Close(err)
	}
}

func (l *Leaf) inherit(s *session, heritage []byte) error {
	l.mu.Lock()
	l.lostAt = time.Now() // a registry asks as soon as it is learned, which is before the session is set
	l.mu.Unlock()
	if err := l.opts.Inherit(heritage); err != nil {
		return fmt.Errorf("the leaf cannot use the parent's registries: %w", err)
	}
	l.mu.Lock()
	first := l.session == nil
	if first {
		l.session = s
		close(l.changed)
	}
	l.mu.Unlock()
	if first { // this parent does not know what the leaf holds
		l.cache.Heard(ask.News{})
	}
	return nil
}

func (l *Leaf) take(s *session, body []byte) error {
	stamp, items, err := parseItems(body)
	if err != nil {
		return err
	}
	asOf, placed := l.opts.Position(stamp)
	for _, it := range items {
		l.restore(s, &it)
		s.order++
		a := it.answer
		a.Arrival = ask.Arrival{From: s.conn.Peer().Name, Connection: s.number, Order: s.order, AsOf: asOf}
		if !placed { // the parent may lack any invalidation, also one from before this node's start
			a.AsOf, a.Mode, a.Stale = 0, max(a.Mode, registry.ModeVerify), true
		}
		switch {
		case it.news != nil:
			l.cache.Heard(*it.news)
		case it.id != 0:
			l.deliver(s, it.id, a)
		case a.Failure == nil && a.Name != "":
			l.cache.Pushed(a)
		}
	}
	return nil
}

func (l *Leaf) deliver(s *session, id uint64, a ask.Answer) {
	l.mu.Lock()
	answer := s.waiting[id].answer
	delete(s.waiting, id)
	l.mu.Unlock()
	if answer != nil {
		answer <- a
		<-s.slots
	}
}
