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
	piece  []byte    // see nextOfRest
	block  int64     // one more than the block that was checked last
	anew   bool      // no earlier check has counted for that one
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
		if err := r.check(at, false); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) check(at int64, anew bool) error {
	if r.block == at/blockSize+1 && (r.anew || !anew) {
		return nil
	}
	first := r.block == 0
	r.block, r.anew = at/blockSize+1, anew
	return r.failed(r.body.check(at/blockSize, first, anew))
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
}

// next waits for further bytes, and moves past as many as one call can get, or as most allows.
func (r *Reader) next(most int64, anew bool) (Span, error) {
	s, err := r.await(most)
	if s.File != nil {
		err = r.check(s.At, anew)
		s.At += r.body.item.Offset()
	}
	return s, err
}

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
	r.at += s.Length
	return s, nil
}

// Read trusts no earlier check, because memory or another node may keep these bytes for good.
func (r *Reader) Read(p []byte) (int, error) {
	s, err := r.next(int64(len(p)), true)
	if err == errPassing {
		return r.readRest(p)
	}
	if err != nil || s.File == nil {
		return copy(p, s.Data), err
	}
	n, err := s.File.ReadAt(p[:s.Length], s.At)
	if err == io.EOF {
		err = errDamaged
	}
	if r.isClosed() { // an item may have been erased during the read
		return 0, os.ErrClosed
	}
	return n, r.failed(err)
}

// Next is Read for a caller that needs no buffer. The span is valid until the next call, or Close. If its file
// has fewer bytes, the file was cut.
func (r *Reader) Next(most int64) (Span, error) {
	s, err := r.next(most, false)
	if err == errPassing {
		return r.nextOfRest(most)
	}
	return s, err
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
