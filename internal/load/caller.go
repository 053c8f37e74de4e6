package load

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// A caller makes the requests of one connection, one after the other, and
// counts the answers. How the bytes travel is not its business.
type caller struct {
	schedule *schedule
	counter  *counter
	node     *tally // of counter; nil unless it asks one of several nodes
	spare    bool   // it connects only once all others are busy

	unreached error // why it had no connection at the start

	// awaited is due plus 1 while a read is under way, and else 0. The recorder reads it.
	awaited atomic.Int64

	item                  // the request under way
	due     time.Duration // its latency counts from here
	sent    time.Duration
	free    time.Duration // when the request before it ended
	request bytes.Buffer
	answer  answer
	scanned int // how much of a watch was searched for its end
}

func (c *caller) server() server { return c.schedule.server }

// begin prepares for the answer to a request.
func (c *caller) begin(it item, due, now time.Duration) {
	c.item, c.due, c.sent = it, due, now
	c.request.Reset()
	c.answer.reset(c.kind == Batch || c.kind == Watch)
	c.answer.bodiless = c.schedule.plan.methodOf(it) == "HEAD"
	c.scanned = 0
	if c.kind != Invalidate {
		c.awaited.Store(int64(due) + 1)
	}
}

// waiting returns how long ago the read under way was due, or 0. Any goroutine may call it.
func (c *caller) waiting(now time.Duration) time.Duration {
	if awaited := c.awaited.Load(); awaited > 0 {
		return max(0, now-time.Duration(awaited-1))
	}
	return 0
}

func (c *caller) example() example {
	if q := c.item.request; q != nil {
		return example{q.target, q.line}
	}
	return example{text: c.schedule.plan.texts[c.name]}
}

// cacheableErrors are the statuses from 400 on that a cache may store by default (RFC 9110, section 15.1).
var cacheableErrors = []int{404, 405, 410, 414, 501}

// expects reports whether an answer is no failure. A request that got 404 in a log may get it again. A pass
// that warms a mirror has done its job with a stored 404. In any other test, that means a wrong URL or a lost name.
func (c *caller) expects(a *answer) bool {
	switch q := c.item.request; {
	case a.status/100 == 2, q != nil && a.status == q.status && a.status < 500:
		return true
	case a.status/100 == 3:
		return a.stored
	}
	return a.stored && c.schedule.plan.warmsURLs && slices.Contains(cacheableErrors, a.status)
}

var (
	synced      = []byte("event: synced")
	unavailable = []byte("event: unavailable")
	oldResult   = []byte(`"stale":true`)
	fineOne     = []byte(`{"status":200,`)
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
	fine := c.expects(a)
	c.count(c.kind, func(t *tally) {
		t.took(now-c.due, 1)
		t.until = now
		c.countWait(t)
		if !fine {
			t.fail(reason{status: a.status}, 1, c.example())
			return
		}
		if partly {
			t.fail(partOfBatch, 1, c.example())
		}
		if c.kind == Watch && bytes.Contains(a.body, unavailable) {
			t.fail(watchedInVain, 1, c.example())
		}
		t.answered(a)
	})
	if !fine && !a.stored {
		a = nil
	}
	c.ended(now, a)
}

// fail counts a request without a complete answer. Its latency is at least the timeout,
// since a server must not improve its percentiles by dropping requests.
func (c *caller) fail(now time.Duration, err error) {
	why := reasonOf(err)
	c.count(c.kind, func(t *tally) {
		t.took(max(now-c.due, c.schedule.timeout), 1)
		t.lost++
		c.countWait(t)
		t.fail(why, 1, c.example())
	})
	c.ended(now, nil)
}

// countWait counts the request if no connection was free when it was due. The
// drivers use the connection that has been free longest, so this one tells.
func (c *caller) countWait(t *tally) {
	if c.schedule.paced() && c.free > c.due {
		t.waited++
	}
}

// ended notes the end of a request. a is nil if it failed and left no copy.
func (c *caller) ended(now time.Duration, a *answer) {
	c.free = now
	c.awaited.Store(0)
	if p := c.schedule.plan; p.replay != nil {
		p.replay.count(c.item.request, p.methodOf(c.item), p.hostOf(c.item.request), a)
	}
}

// abandon counts the request under way, now that the test ends.
func (c *caller) abandon(now time.Duration) {
	c.awaited.Store(0)
	c.unanswered(c.kind, now-c.due, 1)
}

func (c *caller) unanswered(k Kind, waited time.Duration, n int64) {
	c.count(k, func(t *tally) {
		t.took(waited, n)
		t.unanswered += n
	})
}

var (
	timedOut      = reason{text: "no answer in time"}
	watchedInVain = reason{text: "the watched name is unavailable"}
	partOfBatch   = reason{text: "names of a batch failed"}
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
		return reason{text: "certificate not trusted, see --ca"}
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return reason{text: "no TLS there, try http://"}
	}
	return reason{text: "connection failed"}
}
