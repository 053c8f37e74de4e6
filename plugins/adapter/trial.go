package adapter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/origin"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Trial runs an adapter's module without a node, one call after the other. A
// fixture provides the answers of the registry. Trials are for tests of
// plugins, and not safe for concurrent use.
type Trial struct {
	gen    *generation
	script *script
	poller *instance // the instance that polls; nil: there was no poll yet
}

// NewTrial compiles a module for one of wazero's engines, with the
// configuration of a fixture. The caller closes the trial.
func NewTrial(m *guest.Module, f *Fixture, interpreted bool, logger *slog.Logger) (*Trial, error) {
	o := Defaults()
	o.Name, o.Config, o.Pool, o.interpreted = "fixture", f.Config, 1, interpreted
	s := &script{exchanges: f.Exchanges}
	counts := &guest.Stats{}
	out := &sender{transport: s, stats: counts}
	var kept *keep
	if m.Manifest.KV {
		kept = openKeep("", "", logger)
	}
	g, err := newGeneration(&o, m, out, kept, logger, counts)
	if err != nil {
		return nil, err
	}
	return &Trial{gen: g, script: s}, nil
}

// Close ends the guest.
func (t *Trial) Close() {
	if t.poller != nil {
		t.poller.Close()
	}
	t.gen.close()
}

// An Outcome is the result of a call.
type Outcome struct {
	Record *registry.Record // not sealed
	Names  []string
	Fuel   int64  // how much the call used
	Memory uint32 // bytes of the instance afterwards

	polled polled
	answer []byte // the record of a lookup, as the guest wrote it
}

// trialTime is the time limit of a call.
const trialTime = 10 * time.Second

// Call makes the call of a case. The error is that of the call: a [*Failure],
// [registry.ErrNotFound] or [registry.ErrNotModified].
func (t *Trial) Call(c *Case) (out Outcome, err error) {
	t.script.mark()
	return t.call(context.Background(), c)
}

// Repeat is like Call, but the guest gets the same answers as in the last Call.
func (t *Trial) Repeat(c *Case) (Outcome, error) {
	t.script.rewind()
	return t.call(context.Background(), c)
}

func (t *Trial) call(ctx context.Context, c *Case) (out Outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	t.gen.Stand(c.now)
	if c.Poll != nil {
		return t.poll(ctx, *c.Poll)
	}
	var have *registry.Record
	if c.Have != "" {
		have = &registry.Record{Revision: registry.Revision{Token: c.Have}}
	}
	i, err := t.gen.acquire(ctx)
	if err != nil {
		return out, err
	}
	if c.Lookup != "" {
		out.Record, err = i.lookUp(ctx, c.Lookup, have)
		if err == nil && len(out.Record.Flaws) > 0 { // a node would leave out the flawed part, but the plugin's author must hear of it
			out.Record, err = nil, guest.Fail("output", errors.New(out.Record.Flaws[0].String()))
		}
	} else {
		out.Names, err = i.listAll(ctx)
	}
	out.Fuel, out.Memory, out.answer = i.spent, i.Guest.Memory().Size(), i.answer
	t.gen.release(i, survives(err))
	return out, err
}

// A polled is the result of a poll.
type polled struct {
	emits  emits
	cursor string
	wait   time.Duration
}

type emits []emitted

func (e emits) String() string {
	list := make([]string, len(e))
	for i := range e {
		list[i] = e[i].String()
	}
	return fmt.Sprintf("%d: %s", len(e), strings.Join(list, ", "))
}

func (e emitted) String() string {
	return strings.TrimSpace([...]string{"upsert", "delete", "invalidate", "again"}[e.op] + " " + e.name)
}

func (t *Trial) poll(ctx context.Context, cursor string) (out Outcome, err error) {
	if t.poller == nil {
		if t.poller, err = t.gen.instantiate(); err != nil {
			return out, err
		}
	}
	i, c := t.poller, &call{ctx: ctx, polls: true, recorded: true, most: maxPolled}
	if i.poll == nil {
		return out, errors.New("the module does not export ec_poll")
	}
	if cursor != "" {
		c.from = &cursor
	}
	wait, err := i.timed(i.poll, c)
	out.Fuel, out.Memory = i.spent, i.Guest.Memory().Size()
	switch {
	case err != nil:
		t.poller.Close()
		t.poller = nil
		return out, err
	case c.fault != nil:
		return out, c.fault
	case wait < 0:
		return out, c.failed(i.Said, wait)
	}
	for _, e := range c.emits {
		switch {
		case e.err != nil: // the author must hear of it, as for lookups
			return out, guest.Fail("output", e.err)
		case e.rec != nil && len(e.rec.Flaws) > 0:
			return out, guest.Fail("output", fmt.Errorf("emit of %s: %s", e.name, e.rec.Flaws[0]))
		}
	}
	out.polled = polled{emits: c.emits, wait: time.Duration(wait) * time.Millisecond}
	if c.next != nil {
		out.polled.cursor = *c.next
	}
	return out, nil
}

// A script answers requests with the exchanges of a fixture.
type script struct {
	exchanges []Exchange

	mu   sync.Mutex
	used map[string]int // how many exchanges of each request line were used
	from map[string]int // used at the last mark
	err  error          // requests that had no matching exchange since the last call of fault
}

// fault returns what was wrong with requests since the last call of fault.
func (s *script) fault() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.err
	s.err = nil
	return err
}

// mark remembers which exchanges were used, and rewind returns to that state.
func (s *script) mark() { s.from = maps.Clone(s.used) }

func (s *script) rewind() { s.used = maps.Clone(s.from) }

// RoundTrip implements [http.RoundTripper].
func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	body := []byte(nil)
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // of bytes
	}
	line := r.Method + " " + r.URL.String()
	e := s.next(line)
	if e == nil {
		return nil, s.wrong("request %s has no exchange", line)
	}
	for name, want := range e.Headers {
		if got := r.Header.Get(name); got != want {
			return nil, s.wrong("request %s has %s: %q, want %q", line, name, got, want)
		}
	}
	if e.Body != nil && string(body) != *e.Body {
		return nil, s.wrong("request %s has the body %q, want %q", line, body, *e.Body)
	}
	switch e.Error {
	case "unavailable":
		return nil, errors.New("unavailable, says the fixture")
	case "timeout":
		return nil, context.DeadlineExceeded
	case "denied":
		return nil, origin.Denial("denied, says the fixture")
	}
	answer := &http.Response{StatusCode: cmp.Or(e.Status, http.StatusOK), Header: http.Header{}, Body: io.NopCloser(e.answer()), Request: r}
	for name, value := range e.AnswerHeaders {
		answer.Header.Set(name, value)
	}
	return answer, nil
}

func (s *script) wrong(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	s.err = errors.Join(s.err, err)
	return err
}

// next returns the exchange for the next request with this line, or nil.
func (s *script) next(line string) *Exchange {
	if s.used == nil {
		s.used = map[string]int{}
	}
	var last *Exchange
	n := 0
	for i := range s.exchanges {
		e := &s.exchanges[i]
		if e.Request != line {
			continue
		}
		if last = e; n == s.used[line] {
			s.used[line]++
			return e
		}
		n++
	}
	return last
}
