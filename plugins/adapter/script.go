package adapter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

// A script answers a guest's requests as a fixture says. Only the goroutine that runs the
// guest uses it.
type script struct {
	*Fixture
	clock *clock // nil: nothing of the fixture takes time, and the guest has the real clock

	used map[string]int // how many exchanges, sockets or queries of each line were used
	from map[string]int // used at the last mark
	err  error          // what did not match the fixture since the last call of fault
}

// fault returns what was wrong with requests since the last call of fault.
func (s *script) fault() error {
	err := s.err
	s.err = nil
	return err
}

// wrong notes a request that does not match. A guest that tries again makes further
// ones, which would hide the first.
func (s *script) wrong(format string, args ...any) error {
	const mostFaults = 1 << 10 // bytes
	err := fmt.Errorf(format, args...)
	if s.err == nil || len(s.err.Error()) < mostFaults {
		s.err = errors.Join(s.err, err)
	}
	return err
}

// mark remembers what was used, and rewind returns to that state.
func (s *script) mark() { s.from = maps.Clone(s.used) }

func (s *script) rewind() { s.used = maps.Clone(s.from) }

// next returns the next item of a list that has this line, or nil.
func next[T any](s *script, list []T, line string, lineOf func(*T) string) (last *T) {
	n := 0
	for i := range list {
		if lineOf(&list[i]) != line {
			continue
		}
		if last = &list[i]; n == s.used[line] {
			s.used[line]++
			break
		}
		n++
	}
	return last
}

// errorOf returns the error for the key `error`, or nil.
func errorOf(outcome string) error {
	switch outcome {
	case "unavailable":
		return errors.New("unavailable, says the fixture")
	case "timeout":
		return context.DeadlineExceeded
	case "denied":
		return allowlist.Denial("denied, says the fixture")
	}
	return nil
}

// RoundTrip implements [http.RoundTripper].
func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	body := []byte(nil)
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // of bytes
	}
	line := r.Method + " " + r.URL.String()
	e := next(s, s.Exchanges, line, func(e *Exchange) string { return e.Request })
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
	if e.After > 0 {
		s.clock.late = s.begin(line, []Step{{After: e.After}}, true)
	}
	if err := errorOf(e.Error); err != nil {
		return nil, err
	}
	answer := &http.Response{StatusCode: cmp.Or(e.Status, http.StatusOK), Header: http.Header{}, Body: io.NopCloser(e.answer()), Request: r}
	if e.streams() {
		answer.Body = s.begin(line, slices.Concat([]Step{{After: e.After, answer: []byte(e.Answer)}}, e.Chunks), !e.StaysOpen)
	}
	for name, value := range e.AnswerHeaders {
		answer.Header.Set(name, value)
	}
	return answer, nil
}

func (s *script) dial(_ context.Context, u *url.URL) (net.Conn, error) {
	socket := next(s, s.Sockets, u.String(), func(s *Socket) string { return s.Open })
	if socket == nil {
		return nil, s.wrong("socket %s has no entry in sockets", u)
	}
	if err := errorOf(socket.Error); err != nil {
		return nil, err
	}
	return s.begin(socket.Open, socket.Dialogue, false), nil
}

func (s *script) query(_ context.Context, m *dns.Msg) (*dns.Msg, error) {
	line := questionOf(m.Question[0].Qtype, m.Question[0].Name)
	q := next(s, s.DNS, line, func(q *Query) string { return q.question })
	if q == nil {
		return nil, s.wrong("query %s has no entry in dns", line)
	}
	return q.answer(m), errorOf(q.Error)
}
