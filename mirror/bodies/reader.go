package bodies

import (
	"io"
	"os"
	"slices"
	"time"
)

// checkedAhead is how much of a file [Reader.Start] checks. Damage that shows later breaks off an
// answer that has begun.
const checkedAhead = 32 << 20

// A Reader reads a body, and waits for the bytes that are still to come. It ends with [io.EOF] only
// if the body is whole. It may be closed during a call.
type Reader struct {
	body *body

	// The body's mutex protects these.
	at     int64
	closed bool
	member bool   // see [Reader.ForMember]
	leave  func() // ends the wait for the rest of a body that passes, or closes that

	rest   io.Reader // of a body that passes; nil: the reader has not come so far
	ofRest int64     // how many bytes were read from that
	piece  []byte    // see [Reader.copyNext]

	block    int64  // one more than the block that was checked last
	stripe   []byte // has the checked bytes for a read that cannot take a whole stripe
	stripeAt int64  // where these lie in the body
}

// Progress returns the length of the body, or -1 if that is not known yet, and how much of it is there.
func (r *Reader) Progress() (length, there int64) {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.length, b.readableLocked()
}

// Await waits until so many bytes of the body are there, or no more will be kept, or the time is over. It returns how many are there.
func (r *Reader) Await(bytes int64, timeout time.Duration) (there int64) {
	b, isOver := r.body, false
	timer := time.AfterFunc(timeout, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		isOver = true
		b.changed.Broadcast()
	})
	defer timer.Stop()
	b.mu.Lock()
	defer b.mu.Unlock()
	for !isOver && b.end == nil && !b.passing && b.readableLocked() < bytes {
		b.changed.Wait()
	}
	return b.readableLocked()
}

// Start moves to the part of the body that is wanted, and checks its beginning. After an error the
// body is missing.
func (r *Reader) Start(from, to int64) error {
	b := r.body
	b.mu.Lock()
	r.at = from
	end := min(to, from+checkedAhead, b.filed)
	b.mu.Unlock()
	for at := from; at < end; at += blockSize - at%blockSize {
		if err := r.enter(at); err != nil {
			return err
		}
	}
	return nil
}

// enter checks the block that has an offset, unless the reader is in that block already.
func (r *Reader) enter(at int64) error {
	if r.block == at/blockSize+1 {
		return nil
	}
	_, err := r.check(at / blockSize)
	return err
}

// check is [body.check]. A file that somebody has deleted fails only the first check of a reader.
func (r *Reader) check(block int64) (sendable bool, err error) {
	sendable, err = r.body.check(block, r.block == 0)
	if err == nil {
		r.block = block + 1
	}
	return sendable, r.failed(err)
}

// failed gives up the body after an error of its file, and returns the error.
func (r *Reader) failed(err error) error {
	if err != nil && !r.isClosed() {
		r.body.store.discard(r.body, err)
	}
	return err
}

func (r *Reader) isClosed() bool {
	r.body.mu.Lock()
	defer r.body.mu.Unlock()
	return r.closed
}

// A Span is some bytes in memory, or in a file. Other readers share the file, so its offset means nothing.
type Span struct {
	Data       []byte
	File       *os.File
	At, Length int64

	reader *Reader // nil: the span has no checksum
}

// Recheck must be called whenever the sender of a span in a file has waited, because the kernel may have evicted its pages
// meanwhile. After an error, no more of the span may be sent.
func (s Span) Recheck() error {
	if s.reader == nil {
		return nil
	}
	_, err := s.reader.check((s.At - s.reader.body.item.Offset()) / blockSize)
	return err
}

// await waits for further bytes, and returns as many as one call can get, or as most allows. They are not checked.
func (r *Reader) await(most int64) (Span, error) {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	for !r.closed && r.at >= b.readableLocked() {
		if b.passing {
			return Span{}, errPassing
		}
		if b.end != nil && (b.end != io.EOF || b.released) {
			return Span{}, b.end
		}
		b.changed.Wait()
	}
	s := Span{At: r.at, Length: min(most, b.readableLocked()-r.at)}
	switch {
	case r.closed:
		return Span{}, os.ErrClosed
	case s.At < b.filed:
		s.File, s.Length = b.file, min(s.Length, b.filed-s.At, blockSize-s.At%blockSize)
	default:
		s.Data = b.tail[s.At-b.filed:][:s.Length]
	}
	return s, nil
}

func (r *Reader) advance(n int64) {
	r.body.mu.Lock()
	defer r.body.mu.Unlock()
	r.at += n
}

// Read checks the very bytes that it returns.
func (r *Reader) Read(p []byte) (n int, err error) {
	s, err := r.await(int64(len(p)))
	switch {
	case err == errPassing:
		return r.readRest(p)
	case err != nil:
		return 0, err
	case s.File == nil:
		n = copy(p, s.Data)
	default:
		n, err = r.readFile(p[:s.Length], s.At)
	}
	r.advance(int64(n))
	return n, err
}

// readFile reads straight into p if that has room for a stripe, and otherwise through r.stripe.
func (r *Reader) readFile(p []byte, at int64) (int, error) {
	if r.stripeAt <= at && at < r.stripeAt+int64(len(r.stripe)) {
		return copy(p, r.stripe[at-r.stripeAt:]), nil
	}
	if err := r.enter(at); err != nil {
		return 0, err
	}
	if at%stripeSize == 0 {
		if read, err := r.body.readStripes(p, at); err != nil || len(read) > 0 {
			return len(read), r.failed(err)
		}
	}
	var err error
	r.stripeAt = at - at%stripeSize
	r.stripe, err = r.body.readStripes(slices.Grow(r.stripe[:0], stripeSize)[:stripeSize], r.stripeAt)
	if err != nil {
		return 0, r.failed(err)
	}
	return copy(p, r.stripe[at-r.stripeAt:]), nil
}

// Next is Read for a caller that has the kernel send files, which it must do at once, see [Span.Recheck]. The span is
// valid until the next call, or Close. If its file has fewer bytes, the file was cut.
func (r *Reader) Next(most int64) (Span, error) {
	s, err := r.await(most)
	if err == errPassing {
		return r.copyNext(most)
	}
	if err != nil {
		return Span{}, err
	}
	if s.File != nil {
		sendable, err := r.check(s.At / blockSize)
		if err != nil {
			return Span{}, err
		}
		if !sendable {
			return r.copyNext(most)
		}
		s.At += r.body.item.Offset()
		s.reader = r
	}
	r.advance(s.Length)
	return s, nil
}

// copyNext is Next through a buffer.
func (r *Reader) copyNext(most int64) (Span, error) {
	if r.piece == nil {
		r.piece = make([]byte, pieceSize)
	}
	n, err := r.Read(r.piece[:min(most, pieceSize)])
	if n > 0 {
		err = nil // the next call repeats it
	}
	return Span{Data: r.piece[:n], Length: int64(n)}, err
}

// Close never fails.
func (r *Reader) Close() error {
	b := r.body
	b.mu.Lock()
	leave := r.leave
	r.closed = true
	b.changed.Broadcast()
	b.mu.Unlock()
	if r.detach(); leave != nil {
		leave()
	}
	return nil
}

// detach lets go of what the body has kept.
func (r *Reader) detach() {
	b := r.body
	b.mu.Lock()
	if i := slices.Index(b.readers, r); i >= 0 {
		b.readers, b.wasRead = slices.Delete(b.readers, i, i+1), b.wasRead || r.mayInheritLocked()
		b.noteReadersLocked()
	}
	b.mu.Unlock()
	if b.onlyLingers() && b.store.budget.isAwaited() {
		b.store.remove(b)
	}
}
