package bodies

import (
	"bytes"
	"io"
	"os"
	"slices"
)

// checkedAhead is how much of a file [Reader.Start] checks. Damage that shows later breaks off an
// answer that has begun.
const checkedAhead = 32 << 20

// A Reader reads a body, and waits for the bytes that are still to come. It ends with [io.EOF] only
// if the body is whole. It may be closed during a call.
type Reader struct {
	body *body

	// The body's mutex protects these.
	file   *os.File
	at     int64
	closed bool
	member bool   // see [Reader.ForMember]
	leave  func() // ends the wait for the rest of a body that passes, or closes that

	rest  io.Reader // of a body that passes; nil: the reader has not come so far
	piece []byte    // see nextOfRest
	block int64     // one more than the block that was checked last
}

func (r *Reader) openFile() error {
	b := r.body
	file, err := os.Open(b.store.path(b.id))
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.closed {
		return file.Close()
	}
	r.file = file
	return nil
}

// Progress returns the length of the body, or -1 if that is not known yet, and how much of it is there.
func (r *Reader) Progress() (length, there int64) {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.length, b.readableLocked()
}

// Start moves to the part of the body that is wanted, and checks its beginning. After an error the
// body is missing.
func (r *Reader) Start(from, to int64) error {
	b := r.body
	b.mu.Lock()
	r.at = from
	file, end := r.file, min(to, from+checkedAhead, b.filed)
	b.mu.Unlock()
	for at := from; at < end; at += blockSize - at%blockSize {
		if err := r.check(file, at); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) check(file *os.File, at int64) error {
	if r.block == at/blockSize+1 {
		return nil
	}
	r.block = at/blockSize + 1
	return r.failed(r.body.check(file, at/blockSize))
}

// failed gives up the body after an error of its file, and returns the error.
func (r *Reader) failed(err error) error {
	if err == nil {
		return nil
	}
	b := r.body
	b.mu.Lock()
	closed := r.closed
	b.mu.Unlock()
	if !closed {
		b.store.discard(b, err)
	}
	return err
}

// A span is some bytes in memory, or in the file.
type span struct {
	data       []byte
	file       *os.File
	at, length int64
}

// next waits for further bytes, and moves past as many as one call can get, or as most allows.
func (r *Reader) next(most int64) (span, error) {
	s, err := r.await(most)
	if s.file != nil {
		err = r.check(s.file, s.at)
	}
	return s, err
}

func (r *Reader) await(most int64) (span, error) {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	for !r.closed && r.at >= b.readableLocked() {
		if b.passing {
			return span{}, errPassing
		}
		if b.end != nil && (b.end != io.EOF || b.released) {
			return span{}, b.end
		}
		b.changed.Wait()
	}
	s := span{at: r.at, length: min(most, b.readableLocked()-r.at)}
	switch {
	case r.closed:
		return span{}, os.ErrClosed
	case s.at < b.filed:
		s.file, s.length = r.file, min(s.length, b.filed-s.at, blockSize-s.at%blockSize)
	default:
		s.data = b.tail[s.at-b.filed:][:s.length]
	}
	r.at += s.length
	return s, nil
}

func (r *Reader) Read(p []byte) (int, error) {
	s, err := r.next(int64(len(p)))
	if err == errPassing {
		return r.readRest(p)
	}
	if err != nil || s.file == nil {
		return copy(p, s.data), err
	}
	n, err := s.file.ReadAt(p[:s.length], s.at)
	if err == io.EOF {
		err = errDamaged
	}
	return n, r.failed(err)
}

// Next is Read for a caller that copies to a socket, which then needs no buffer. It returns a reader
// of the next n bytes, and n is at most 1 MiB. If that reader has fewer, the file was cut.
func (r *Reader) Next(most int64) (part io.Reader, n int64, err error) {
	s, err := r.next(min(most, blockSize))
	switch {
	case err == errPassing:
		return r.nextOfRest(most)
	case err != nil:
		return nil, 0, err
	case s.file == nil:
		return bytes.NewReader(s.data), s.length, nil
	}
	_, err = s.file.Seek(s.at, io.SeekStart)
	return io.LimitReader(s.file, s.length), s.length, r.failed(err)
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
	file := r.file
	if i := slices.Index(b.readers, r); i >= 0 {
		b.readers, b.wasRead = slices.Delete(b.readers, i, i+1), b.wasRead || r.mayInheritLocked()
		b.noteReadersLocked()
	}
	b.mu.Unlock()
	if file != nil {
		_ = file.Close() // it was only read, and may be closed already
	}
	if b.onlyLingers() && b.store.budget.isAwaited() {
		b.store.remove(b)
	}
}
