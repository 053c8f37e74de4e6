// Package h2 serves HTTP/2 for ports that are written for HTTP/1.1.
//
// A port sees each [Stream] as a connection with one request of HTTP/1.1. So its own parser
// and its guards judge the request, and no rule of the port exists twice.
//
// Package core has the protocol. This one adds the socket, the timeouts, and one lock for each connection.
package h2

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"github.com/edgecache/edgecache/internal/netio/h2/core"
	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/netio/stall"
)

// Protocol is the name of HTTP/2 in ALPN.
const Protocol = "h2"

// MaxStreams is how many requests a connection may have under way. Beside them, the port may
// still work on MaxAbandoned that were reset.
const MaxStreams, MaxAbandoned = core.MaxStreams, core.MaxAbandoned

const (
	// headerSlack lets a head that is too large reach the port, whose refusal names the limit. It
	// also covers the 32 bytes that HTTP/2 counts for each field, and so for each cookie.
	headerSlack = 32 << 10

	// While more than mostPending bytes wait for a client, none of its frames is read.
	mostPending = 2 * core.BatchSize

	linger        = time.Second // for the client to confirm GOAWAY, and to close after it
	mostDiscarded = 1 << 20     // see [conn.shutDown]

	// Uploads are on the move while each uploadStep bytes come in time, of whichever stream.
	uploadStep = 64 << 10
)

var errPreface = errors.New("the preface of HTTP/2 expected")

// Offer returns the configuration of a handshake with HTTP/2 as its first choice, if it has HTTP/1.1.
// A port that drains gives it as the last one, because only HTTP/1.1 can end a connection with an answer.
func Offer(c *tls.Config, drains bool) *tls.Config {
	if slices.Contains(c.NextProtos, "http/1.1") {
		at := 0
		if drains {
			at = len(c.NextProtos)
		}
		c = c.Clone()
		c.NextProtos = slices.Insert(slices.Clone(c.NextProtos), at, Protocol)
	}
	return c
}

// Limits are those of a connection. All numbers must be above 0.
type Limits struct {
	Header int           // the bytes of a head that the port takes
	Read   time.Duration // until the client's preface
	Write  time.Duration // in which the client must take a frame of a stream, and a batch of the connection
	Idle   time.Duration // without a stream
	Stalls *stall.Budget // counts the heads that have not come whole; the port counts the bodies
}

// Workers run jobs that may block. If they begin them in order, as a socket's do, the answers
// to the requests that came together leave in one write.
type Workers interface{ Go(job func()) }

// WorkersOf returns the workers of a socket, or others if that is nil.
func WorkersOf(own *socket.Conn, others Workers) Workers {
	if own == nil {
		return others
	}
	return own
}

// A conn is one connection. Its only goroutine reads; streams and writes are jobs of the workers.
type conn struct {
	wire     net.Conn
	limits   Limits
	workers  Workers
	answer   func(*Stream)
	flushJob func()
	head     *stall.Client // of the reader, between the frames of a head; otherwise nil

	mu         sync.Mutex // protects the fields below, and the streams
	changed    sync.Cond  // a batch has left, or a stream was finished
	core       *core.Conn
	unbegun    int  // streams that wait for a worker
	flushing   bool // a write is under way, or waits for a worker
	leaving    bool // GOAWAY was sent, and the timer knows
	closed     bool // no further frame is received or sent
	quietSince time.Time
	timer      *time.Timer

	departure *departure // nil: it may stay
	steps     int64      // of uploads
	steppedAt time.Time
}

// Serve serves a connection whose handshake has chosen [Protocol], and lets the workers call answer for each stream.
// answer must not panic. Once serving has ended, Serve takes no further streams. It returns when secure is closed,
// and all calls have returned.
func Serve(serving context.Context, secure net.Conn, l Limits, workers Workers, answer func(*Stream)) {
	c := &conn{wire: secure, limits: l, workers: workers, answer: answer, quietSince: time.Now()}
	c.changed.L, c.flushJob = &c.mu, c.flush
	c.core = core.New(l.Header+headerSlack, c.beginLocked)
	c.mu.Lock()
	c.timer = time.AfterFunc(l.Idle, c.closeIfQuiet)
	c.unlock()
	defer context.AfterFunc(serving, c.takeNoMore)()

	why := c.read()
	told := c.endStreams(why)
	if told {
		c.shutDown(linger)
	}
	if told || why == net.ErrClosed {
		_, _ = io.CopyN(io.Discard, secure, mostDiscarded)
	}
	c.close()
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.core.Busy() || c.flushing {
		c.changed.Wait()
	}
}

// read returns why the connection ends.
func (c *conn) read() error {
	_ = c.wire.SetReadDeadline(time.Now().Add(c.limits.Read)) // the read fails, too
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(c.wire, preface); err != nil || string(preface) != http2.ClientPreface {
		return errPreface
	}
	frames := core.NewReader(c.wire)
	err := c.readFrame(frames) // SETTINGS belong to the preface
	for _ = c.wire.SetReadDeadline(time.Time{}); err == nil; {
		err = c.readFrame(frames)
	}
	return err
}

func (c *conn) readFrame(frames core.Reader) error {
	frame, err := c.nextFrame(frames)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.unlock()
	for !c.closed && c.core.Pending() > mostPending {
		c.flushSoonLocked()
		c.changed.Wait()
	}
	if c.closed {
		return net.ErrClosed
	}
	unbegun := c.unbegun
	err = c.core.Receive(frame)
	if c.departure != nil && c.unbegun > unbegun {
		c.departure.begin()
	}
	if _, received := c.core.Moved(); received/uploadStep > c.steps {
		c.steps, c.steppedAt = received/uploadStep, time.Now()
	}
	return err
}

// nextFrame counts the client while it owes the rest of a head, which may take twice its limit before it is decoded.
func (c *conn) nextFrame(frames core.Reader) (http2.Frame, error) {
	c.head.Wait(2 * (c.limits.Header + headerSlack))
	frame, err := frames.Next()
	c.head.Done(0)
	if part, ok := frame.(interface{ HeadersEnded() bool }); !ok || part.HeadersEnded() {
		c.head = nil
	} else if c.head == nil {
		c.head = c.limits.Stalls.Client(c.wire)
	}
	return frame, err
}

func (c *conn) beginLocked(s *core.Stream) {
	c.unbegun++
	c.workers.Go(newStream(c, s).serve)
}

// finish takes a stream back from the port. The last of the streams that came together writes for all.
func (c *conn) finish(s *core.Stream) {
	c.mu.Lock()
	if c.departure == nil {
		c.finishLocked(s)
	} else {
		c.departure.finish(s)
	}
	writes := c.unbegun == 0 && !c.flushing
	c.flushing = c.flushing || writes
	if c.unlock(); writes {
		c.flush()
	}
}

func (c *conn) finishLocked(s *core.Stream) {
	if s.Finish(); !c.core.Busy() {
		c.quietSince = time.Now()
		c.changed.Broadcast()
	}
}

// unlock acts on what the core has done meanwhile, and unlocks.
func (c *conn) unlock() {
	if c.core.Away() && !c.leaving && !c.closed {
		c.leaving = true
		c.timer.Reset(linger)
	}
	c.flushSoonLocked()
	c.mu.Unlock()
}

func (c *conn) flushSoonLocked() {
	if c.core.Pending() > 0 && !c.flushing && !c.closed {
		c.flushing = true
		c.workers.Go(c.flushJob)
	}
}

// flush writes one batch. The next is a job of its own, so other connections get their turns.
func (c *conn) flush() {
	c.mu.Lock()
	batch := c.core.Take()
	c.mu.Unlock()
	if batch != nil {
		_ = c.wire.SetWriteDeadline(time.Now().Add(c.limits.Write)) // the write fails, too
		if _, err := c.wire.Write(batch.Bytes); err != nil {
			c.close()
		}
		batch.Release()
	}
	c.mu.Lock()
	defer c.unlock()
	c.flushing = false
	c.changed.Broadcast()
}

func (c *conn) warnLocked() {
	if c.core.Warn() {
		time.AfterFunc(linger, c.goAway)
	}
}

func (c *conn) takeNoMore() {
	c.mu.Lock()
	defer c.unlock()
	c.core.TakeNoMore()
}

// goAway tells the client to send further requests on another connection. It does not wait.
func (c *conn) goAway() {
	c.mu.Lock()
	defer c.unlock()
	c.core.GoAway()
}

// closeIfQuiet sends GOAWAY after the idle time, and closes a while after GOAWAY and the last stream.
func (c *conn) closeIfQuiet() {
	c.mu.Lock()
	patience, closes := c.limits.Idle, false
	if c.leaving {
		patience = linger
	}
	switch quiet := time.Since(c.quietSince); {
	case c.closed:
	case c.core.Busy(), c.leaving && c.flushing && quiet < 2*c.limits.Write: // the last answer may be in the second batch
		c.timer.Reset(patience)
	case quiet < patience:
		c.timer.Reset(patience - quiet)
	case c.leaving:
		closes = true
	default:
		c.core.GoAway()
	}
	if c.unlock(); closes {
		c.shutDown(c.limits.Write)
	}
}

// endStreams reports whether the client is told why. It then waits until that has left.
func (c *conn) endStreams(why error) (told bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	told, c.quietSince = c.core.Close(why), time.Now()
	for c.flushSoonLocked(); told && c.flushing; {
		c.changed.Wait()
	}
	return told
}

// shutDown gives the client some time to close first, while its frames are discarded. At a closed
// socket, they would make the kernel drop what it has yet to send, such as the end of a download.
func (c *conn) shutDown(patience time.Duration) {
	c.markClosed()
	if half, ok := c.wire.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // the client may be gone
	}
	_ = c.wire.SetReadDeadline(time.Now().Add(patience)) // the read fails, too
}

// close makes a read or a write that is under way fail.
func (c *conn) close() {
	c.markClosed()
	_ = c.wire.Close() // it may be closed already
}

func (c *conn) markClosed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.core.Close(nil)
	c.timer.Stop()
	c.changed.Broadcast()
}
