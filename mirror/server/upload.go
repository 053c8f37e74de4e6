package server

import (
	"errors"
	"hash/maphash"
	"io"
	"net/http"
	"net/http/httputil"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/mirror"
)

// uploadStep is how much of a body must come within [upload.timeout]. Time in which the
// origin takes nothing does not count.
const uploadStep = 64 << 10

// uploadBuffers are those of the transport that takes a body to the origin.
const uploadBuffers = 64 << 10

// An upload is the body of a request. The transport to the origin reads it in a goroutine
// of its own, and may go on after the response has come.
type upload struct {
	conn     *conn
	most     int64
	timeout  time.Duration
	limit    string      // the key that sets timeout
	whole    atomic.Bool // it was read to its end, so what follows is the next request
	detached atomic.Bool
	failure  atomic.Pointer[refusal]

	mu     sync.Mutex // protects the fields below, and the connection's reader
	again  []byte     // the whole body, after a guard has read it
	chunks io.Reader  // nil: the body has a length
	left   int64      // of that length, or of most
	step   int
	waited time.Duration // for this step
	read   int64
	keeps  int          // how much of the body its reader holds in memory
	push   []byte       // the beginning of a push of git; nil: the body is none
	hash   maphash.Hash // of a body that could be part of a name
}

func newUpload(c *conn, most int64) *upload {
	u := &upload{conn: c, most: most, left: c.request.length, timeout: c.limits.Read, limit: "http.limits.read"}
	if c.setup.visitorsPause > u.timeout {
		u.timeout, u.limit = c.setup.visitorsPause, "the mirror's timeout"
	}
	if mirror.IsPush(c.request.fields) {
		u.push = []byte{}
	}
	u.hash.SetSeed(c.server.headers.seed)
	switch {
	case u.left >= 0:
	case c.inner != nil: // a handler's fetch has no frames
		u.chunks, u.left = c.in, most
	default:
		u.chunks, u.left = httputil.NewChunkedReader(c.in), most
	}
	return u
}

func tooLarge(most int64) *refusal {
	return refuse(http.StatusRequestEntityTooLarge, "the body has more than the %d bytes of max_upload", most)
}

var errDetached = errors.New("the request has been answered")

// Read returns io.EOF only after the whole body, so that the origin cannot take half for all.
func (u *upload) Read(b []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if failure := u.failure.Load(); failure != nil {
		return 0, failure
	}
	if len(u.again) > 0 {
		n := copy(b, u.again)
		u.again = u.again[n:]
		return n, nil
	}
	if u.whole.Load() {
		return 0, io.EOF
	}
	if u.detached.Load() {
		return 0, errDetached
	}
	began := time.Now()
	u.conn.readUntil(began.Add(u.timeout - u.waited))
	if u.detached.Load() { // the line above may have undone the deadline of detach
		return 0, errDetached
	}
	// A body that only passes, or no longer grows in memory, may take as long as it likes while it moves.
	source := &u.conn.source
	source.owed = owed{buffers: uploadBuffers + u.conn.in.Size(), keeps: u.keeps, usual: u.read >= int64(u.keeps)}
	n, err := u.readLocked(b)
	source.owed = owed{}
	u.waited += time.Since(began)
	if u.read += int64(n); u.read <= mirror.MaxContent {
		u.hash.Write(b[:n])
	}
	if u.push != nil && len(u.push) < mirror.PushHead {
		u.push = append(u.push, b[:n]...)
	}
	if u.step += n; u.step >= uploadStep || u.waited >= u.timeout { // a stream gets more time while others have their turns
		u.step, u.waited = 0, 0
	}
	if err == nil || err == io.EOF {
		u.whole.Store(err != nil)
		return n, err
	}
	failure, ok := errors.AsType[*refusal](err)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		failure = refuse(http.StatusRequestTimeout, "less than 64KiB of the body came within the %s of %s", u.timeout, u.limit)
	} else if !ok {
		failure = malformed("the body ends too early, or its chunks are not HTTP/1.1")
	}
	u.failure.Store(failure)
	return 0, failure
}

// mayRewrite reports whether the body is a push that may take commits out of a history. u may be nil.
func (u *upload) mayRewrite() bool {
	if u == nil {
		return false
	}
	if !u.whole.Load() { // the transport may hold the lock while it waits for the client
		return mirror.IsPush(u.conn.request.fields)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.push != nil && !mirror.PushOnlyAdds(u.push)
}

func (u *upload) readLocked(b []byte) (int, error) {
	if u.chunks == nil {
		n, err := u.conn.in.Read(b[:min(int64(len(b)), u.left)])
		if u.left -= int64(n); u.left == 0 {
			return n, io.EOF
		}
		return n, unexpected(err)
	}
	n, err := u.chunks.Read(b)
	if u.left -= int64(n); u.left < 0 {
		return 0, tooLarge(u.most)
	}
	if err != io.EOF || u.conn.inner != nil {
		return n, err
	}
	end, err := u.conn.in.Peek(2)
	if err != nil {
		return 0, unexpected(err)
	}
	if string(end) != "\r\n" {
		return 0, malformed("a mirror takes no trailers")
	}
	_, _ = u.conn.in.Discard(2) // they are in the buffer
	return n, io.EOF
}

// digest returns false unless the body has come whole, and is short enough for a name. u may be nil.
func (u *upload) digest() (sum uint64, ok bool) {
	if u == nil || !u.whole.Load() {
		return 0, u == nil
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.hash.Sum64(), u.read <= mirror.MaxContent
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// keep says that the reader holds up to so many bytes of the body in memory. u may be nil.
func (u *upload) keep(bytes int) {
	if u != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.keeps = max(u.keeps, bytes)
	}
}

// putBack makes a body that was read to its end readable once more.
func (u *upload) putBack(whole []byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.again = whole
}

// detach returns when the transport no longer reads from the connection, and never will.
func (u *upload) detach() {
	u.detached.Store(true)
	if !u.whole.Load() {
		_ = u.conn.raw.SetReadDeadline(time.Now()) // it fails only on a closed connection
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.conn.readSet = time.Time{}
}

// An uploadHandle is an upload in the hands of a handler. Any goroutine may close it, also after the request.
type uploadHandle struct {
	*upload
	over sync.Once
}

func (l *uploadHandle) Close() error {
	l.over.Do(l.detach)
	return nil
}

// end takes the upload back, so that Close does nothing. It returns false if that comes too late.
func (l *uploadHandle) end() (open bool) {
	l.over.Do(func() { open = true })
	return open
}
