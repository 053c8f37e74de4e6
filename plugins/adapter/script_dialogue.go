package adapter

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"time"

	"github.com/edgecache/edgecache/plugins/internal/descriptor"
)

// A dialogue plays the server of a socket, or the body of an answer. As on a network, the
// guest may write a request before it has the answers to earlier ones, and in any pieces.
type dialogue struct {
	net.Conn // nil; the host calls only the methods below
	script   *script
	name     string
	steps    []Step
	ends     bool  // the stream ends after the steps
	limit    int64 // when reads time out

	asked   int           // the step whose request the guest writes
	matched int           // how many bytes of that it has written
	askedAt map[int]int64 // when requests were complete, by step

	told   int   // the step whose answer comes next
	toldAt int64 // when the one before it came
	rest   []byte
	err    error // comes after rest
}

func (s *script) begin(name string, steps []Step, ends bool) *dialogue {
	d := &dialogue{script: s, name: name, steps: steps, ends: ends, limit: never, askedAt: map[int]int64{}, toldAt: s.clock.now()}
	s.clock.open = append(s.clock.open, d)
	return d
}

// step returns a step by its number, or nil after the last one.
func (d *dialogue) step(n int) *Step {
	last := len(d.steps) - 1
	if n <= last || last >= 0 && d.steps[last].Repeat {
		return &d.steps[min(n, last)]
	}
	return nil
}

func (d *dialogue) Write(b []byte) (int, error) {
	for at := range b {
		for d.asked < len(d.steps) && len(d.steps[d.asked].request) == 0 {
			d.asked++
		}
		s := d.step(d.asked)
		switch {
		case s == nil && d.breaks():
			return len(b), nil // a server that closes does not say that it reads no more
		case s == nil || len(s.request) == 0:
			return at, d.script.wrong("socket %s: after the last step it writes %.80q, in hex %.40x", d.name, b[at:], b[at:])
		case b[at] != s.request[d.matched] && !s.wild[d.matched]:
			got, want := b[at:], s.request[d.matched:]
			return at, d.script.wrong("socket %s: dialogue[%d]: from byte %d on it writes %.80q, want %.80q; in hex %.40x, want %.40x", d.name, min(d.asked, len(d.steps)-1), d.matched, got, want, got, want)
		}
		if d.matched++; d.matched == len(s.request) {
			d.askedAt[d.asked] = d.script.clock.now()
			d.asked, d.matched = d.asked+1, 0
		}
	}
	return len(b), nil
}

func (d *dialogue) breaks() bool {
	return slices.ContainsFunc(d.steps, func(s Step) bool { return s.Close || s.Cut })
}

// due returns when the next step answers, unless the guest writes more.
func (d *dialogue) due() int64 {
	s := d.step(d.told)
	askedAt, asked := d.askedAt[d.told]
	if s == nil || len(s.request) > 0 && !asked {
		return never
	}
	return max(askedAt, d.toldAt) + s.After.Milliseconds()
}

// awaits returns an error that names the request without which the server stays silent, or nil.
func (d *dialogue) awaits() error {
	s := d.step(d.told)
	if s == nil || d.due() != never {
		return nil
	}
	want := s.request[d.matched:]
	return fmt.Errorf("socket %s: dialogue[%d] still waits for its request from byte %d on: %.80q, in hex %.40x", d.name, min(d.told, len(d.steps)-1), d.matched, want, want)
}

// next returns when something happens next.
func (d *dialogue) next() int64 { return min(d.due(), d.limit) }

// ready takes the steps that are due until one says something, and reports whether one has.
func (d *dialogue) ready() bool {
	for now := d.script.clock.now(); len(d.rest) == 0 && d.err == nil; {
		switch s, due := d.step(d.told), d.due(); {
		case s == nil && d.ends:
			d.err = io.EOF
		case d.limit <= now && d.limit < due:
			d.err = context.DeadlineExceeded
		case due > now:
			return false
		default:
			delete(d.askedAt, d.told)
			d.told, d.toldAt, d.rest = d.told+1, due, s.answer
			if s.Cut {
				d.err = io.ErrUnexpectedEOF
			} else if s.Close {
				d.err = io.EOF
			}
		}
	}
	return true
}

func (d *dialogue) Read(b []byte) (int, error) {
	if c := d.script.clock; c.polling && !d.ready() {
		return 0, descriptor.ErrAgain
	} else if c.Wait(c.ctx, math.MaxInt64, d.ready) != nil {
		return 0, context.DeadlineExceeded
	}
	if len(d.rest) == 0 {
		return 0, d.err
	}
	n := copy(b, d.rest)
	d.rest = d.rest[n:]
	return n, nil
}

func (d *dialogue) Close() error {
	c := d.script.clock
	c.open = slices.DeleteFunc(c.open, func(other *dialogue) bool { return other == d })
	return nil
}

func (d *dialogue) CloseWrite() error { return nil }

// SetReadDeadline has nothing to interrupt, because no read is under way.
func (d *dialogue) SetReadDeadline(time.Time) error { return nil }

// limitScripted makes the timeout of a request hold on a script's clock. 0 is none.
func (e *exchange) limitScripted(timeout time.Duration) {
	if d, ok := e.answer.Body.(*dialogue); ok && timeout > 0 {
		d.limit = d.script.clock.now() + timeout.Milliseconds()
	}
}
