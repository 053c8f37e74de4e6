package load

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"syscall"
	"time"
)

// A schedule says when the requests of one connection are due.
type schedule struct {
	first, every time.Duration // since the start; every is 0 if each request is due once the one before is done
	begun        int64
}

// next returns when the next request is due, and counts it as begun.
func (s *schedule) next(now time.Duration) time.Duration {
	if s.every == 0 {
		return now
	}
	due := s.upcoming()
	s.begun++
	return due
}

// upcoming returns when the first request that has not begun is due.
func (s *schedule) upcoming() time.Duration { return s.first + time.Duration(s.begun)*s.every }

// A caller makes the requests of one connection, one after the other, and
// counts the answers. How the bytes travel is not its business.
type caller struct {
	plan     *plan
	only     Kind // Invalidate for the connections that send nothing else, or else Lookup
	schedule schedule
	random   *rand.Rand
	counter  *counter
	node     *tally // of counter; nil unless it asks one of several nodes

	unreached error // why it had no connection at the start

	due     time.Duration // of the request under way; its latency counts from here
	sent    time.Duration
	kind    Kind
	name    int
	request bytes.Buffer
	answer  answer
	scanned int // how much of a watch was searched for its end
}

func (c *caller) server() server {
	if c.only == Invalidate {
		return c.plan.admin.server
	}
	return c.plan.lookup.server
}

// begin writes the next request.
func (c *caller) begin(due, now time.Duration) []byte {
	c.due, c.sent = due, now
	if c.kind = c.only; c.kind == Lookup {
		c.kind = c.plan.draw(c.random)
	}
	c.request.Reset()
	c.name = c.plan.write(&c.request, c.kind, c.random)
	c.answer.reset(c.kind == Batch || c.kind == Watch)
	c.scanned = 0
	return c.request.Bytes()
}

var (
	synced    = []byte("event: synced")
	oldResult = []byte(`"stale":true`)
	fineOne   = []byte(`{"status":200,`)
)

// receive reads the next piece of the answer. It reports whether the answer is
// complete, and whether the connection can be used again.
func (c *caller) receive(now time.Duration, p []byte) (done, reusable bool) {
	done, err := c.answer.feed(p)
	if err != nil {
		c.fail(now, err)
		return true, false
	}
	if c.kind == Watch && !done && c.answer.status == 200 {
		if !bytes.Contains(c.answer.body[max(0, c.scanned-len(synced)):], synced) {
			c.scanned = len(c.answer.body)
			return false, true
		}
		c.finish(now)
		return true, false // a watch never ends by itself
	}
	if !done {
		return false, true
	}
	c.finish(now)
	return true, !c.answer.closes
}

// count calls f with each tally in which a request of this kind counts.
func (c *caller) count(k Kind, f func(*tally)) {
	c.counter.mu.Lock()
	defer c.counter.mu.Unlock()
	f(&c.counter.now[k])
	if c.node != nil {
		f(c.node)
	}
}

// finish counts a complete answer.
func (c *caller) finish(now time.Duration) {
	a := &c.answer
	if c.kind == Batch || c.kind == Watch { // these have no headers about freshness
		a.stale = bytes.Contains(a.body, oldResult)
	}
	partly := c.kind == Batch && bytes.Count(a.body, fineOne) < BatchSize
	c.count(c.kind, func(t *tally) {
		t.took(now-c.due, 1)
		t.until = now
		if a.status < 200 || a.status > 299 {
			t.fail(reason{status: a.status}, 1, c.name)
			return
		}
		if partly {
			t.fail(partOfBatch, 1, c.name)
		}
		t.answered(a)
	})
}

// fail counts a request without a complete answer.
func (c *caller) fail(now time.Duration, err error) {
	why := reasonOf(err)
	c.count(c.kind, func(t *tally) {
		if why == timedOut { // a server that never answers must not look quick
			t.took(now-c.due, 1)
		}
		t.fail(why, 1, c.name)
	})
}

// abandonSteps bounds the work of abandon, which may count billions of requests.
const abandonSteps = 1000

// abandon counts the requests that were due from first until end, and have no
// answer now that the test ends. Each counts with the time that it has waited.
// Otherwise a node that hangs would leave only its few timeouts in the latencies.
func (c *caller) abandon(first, end, now time.Duration) {
	if first >= end {
		return
	}
	n, every := int64(1), c.schedule.every
	if every > 0 {
		n = int64((end - first + every - 1) / every)
	}
	for i, step := int64(0), 1+n/abandonSteps; i < n; i += step {
		kind, some := c.only, min(step, n-i)
		if kind == Lookup {
			kind = c.plan.draw(c.random)
		}
		c.count(kind, func(t *tally) {
			t.took(now-first-time.Duration(i)*every, some)
			t.unanswered += some
		})
	}
}

var (
	timedOut    = reason{text: "no answer in time"}
	partOfBatch = reason{text: "names of a batch failed"}
)

// reasonOf returns the reason that an error stands for. There are only a few.
func reasonOf(err error) reason {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded), errors.Is(err, syscall.ETIMEDOUT):
		return timedOut
	case errors.Is(err, syscall.ECONNREFUSED):
		return reason{text: "connection refused"}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, net.ErrClosed):
		return reason{text: "connection closed before the answer"}
	case errors.Is(err, errHead), errors.Is(err, errBody), errors.Is(err, errTooMuch):
		return reason{text: err.Error()}
	}
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return reason{text: number.Error()}
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return reason{text: "host name not resolved"}
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return reason{text: "certificate not trusted"}
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return reason{text: "no TLS there, try http://"}
	}
	return reason{text: "connection failed"}
}
