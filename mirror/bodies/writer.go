package bodies

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"sync"
	"time"
)

const pieceSize = 64 << 10

var (
	pieces     = sync.Pool{New: func() any { return new([pieceSize]byte) }}
	errTooLong = errors.New("the body is longer than its sender has said")
	errPassing = errors.New("the rest of the body has gone to another reader")
)

// A writer runs a download. Only it changes the bytes and the stage of its body, so it reads those without the lock.
type writer struct {
	*body
	in       Incoming
	reserved int64  // the length of a body for which the store has room
	sum      uint32 // of the block that is being written
}

func (w *writer) run() {
	err := w.copy()
	if err == errPassing {
		err = w.pass()
	}
	if err != errPassing {
		_ = w.in.Body.Close() // all is read, or err says why not
	}
	if err == nil {
		err = w.finish()
	}
	if err == nil && w.in.Length < 0 && w.file != nil {
		w.store.noteEnd(w.key, w.filed)
	}
	w.conclude(err)
}

func (w *writer) copy() error {
	piece := pieces.Get().(*[pieceSize]byte)
	defer pieces.Put(piece)
	for {
		n, err := w.in.Body.Read(piece[:])
		if n > 0 {
			err = cmp.Or(w.add(piece[:n]), err)
		}
		switch {
		case err == io.EOF && w.sizeLocked() < w.in.Length:
			return io.ErrUnexpectedEOF
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
	}
}

func (w *writer) add(p []byte) error {
	size := w.sizeLocked() + int64(len(p))
	if w.in.Length >= 0 && size > w.in.Length {
		return errTooLong
	}
	switch least := max(size, w.in.Length); {
	case w.in.Most > 0 && least > w.in.Most:
	case w.growTail(least, 0):
		w.addInMemory(p)
		return nil
	case w.makeRoom(size) && w.write(p):
		return nil
	case w.growTail(least, memoryTimeout):
		w.addInMemory(p)
		return nil
	}
	w.addInMemory(p)
	return errPassing
}

// growTail reports whether the body may be in memory at this size, and then makes room for it.
func (w *writer) growTail(size int64, timeout time.Duration) bool {
	most := cmp.Or(w.in.InMemory, Short)
	switch {
	case size > most || w.file != nil:
		return false
	case size <= int64(cap(w.tail)):
		return true
	case size > Tiny:
		size = min(max(size, int64(cap(w.tail))*3/2), most)
		if !w.count(size, timeout) {
			return false
		}
	default:
		size = min(max(size, int64(cap(w.tail))*2), Tiny)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tail = append(make([]byte, 0, size), w.tail...)
	return true
}

// count reports whether the budget lets the body have this many bytes.
func (w *writer) count(size int64, timeout time.Duration) bool {
	s, more := w.store, size-w.counted
	limit := s.Memory
	if timeout == 0 { // a file has not been tried yet
		limit -= s.Queued()
	}
	if !s.budget.take(more, limit) {
		s.dropLingering()
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		if !s.budget.await(ctx, more, limit) && !s.budget.take(more, limit) {
			return false
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counted = size
	return true
}

func (w *writer) addInMemory(p []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tail, w.grown = append(w.tail, p...), time.Now()
	w.changed.Broadcast()
}

// makeRoom reports whether the store has room for the file at this size. It takes the room block by
// block, so that bytes which never come displace nothing.
func (w *writer) makeRoom(size int64) bool {
	if w.dismissed.Load() {
		return false
	}
	if size <= w.reserved && w.file != nil {
		return true
	}
	if w.in.temporary {
		w.reserved = w.in.Length
		return w.store.Inodes() > 0 && w.store.reserveFree(w.body, fileSize(w.key, w.reserved))
	}
	first, length := w.reserved == 0, w.in.Length
	w.reserved = blocksOf(size) * blockSize
	var fits bool
	if length >= 0 {
		w.reserved = min(w.reserved, length)
		fits = !first || w.store.Dir != "" && w.store.admit(w.body, fileSize(w.key, length))
		fits = fits && w.store.reserve(w.body, fileSize(w.key, w.reserved))
	} else {
		w.mu.Lock()
		outlook := w.outlook
		w.mu.Unlock()
		fits = size <= w.store.Largest(false) && w.store.reserveUnannounced(w.body, fileSize(w.key, w.reserved), outlook)
	}
	return fits && (w.file != nil || w.store.freeInodes(1))
}

// write adds to the file what memory has and p, and reports whether it could.
func (w *writer) write(p []byte) bool {
	var err error
	if w.file == nil {
		if err = w.create(); err == nil {
			err = w.append(w.tail)
		}
	}
	if err == nil {
		err = w.append(p)
	}
	w.store.noteWrite(err)
	return err == nil
}

func (w *writer) create() error {
	const flags = os.O_RDWR | os.O_CREATE | os.O_EXCL
	file, err := os.OpenFile(w.store.path(w.id), flags, 0o660)
	if errors.Is(err, os.ErrNotExist) {
		if err = os.MkdirAll(w.store.Dir, 0o770); err == nil {
			file, err = os.OpenFile(w.store.path(w.id), flags, 0o660)
		}
	}
	if err != nil {
		return err
	}
	local := prepare(file) == nil
	w.mu.Lock()
	defer w.mu.Unlock()
	w.file, w.local, w.onDisk = file, local, 0
	return nil
}

func (w *writer) append(p []byte) error {
	if _, err := w.file.WriteAt(p, w.filed); err != nil || len(p) == 0 {
		return err
	}
	written := make([]extent, 0, 4) // enough for a piece, so that it stays on the stack
	filed := w.filed
	for len(p) > 0 {
		if filed%blockSize == 0 {
			w.sum = 0
		}
		n := min(int64(len(p)), stripeSize-filed%stripeSize)
		w.sum = crc32.Update(w.sum, castagnoli, p[:n])
		written = append(written, extent{from: filed, to: filed + n, sum: w.sum})
		p, filed = p[n:], filed+n
	}
	w.store.written.Add(w.store.space(filed) - w.store.space(w.filed))
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, x := range written {
		w.noteWrittenLocked(x)
	}
	w.onDisk = filed
	w.tail, w.grown = nil, time.Now()
	w.uncountLocked()
	w.changed.Broadcast()
	return nil
}

// pass gives up keeping the body. It returns errPassing once a reader has taken over the sender, or else
// why the download was stopped.
func (w *writer) pass() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.passing, w.released, w.result = true, true, ErrTooLarge
	close(w.done)
	w.watchLocked()
	w.changed.Broadcast()
	for w.source != nil && w.stopped == nil {
		w.changed.Wait()
	}
	return cmp.Or(w.stopped, errPassing)
}

// finish checks a body that has come to its end, and makes its file whole.
func (w *writer) finish() error {
	if w.in.Check != nil {
		all := io.NewSectionReader(bytes.NewReader(w.tail), 0, int64(len(w.tail)))
		if w.file != nil {
			all = io.NewSectionReader(w.file, 0, w.filed)
		}
		if err := w.in.Check(all); err != nil {
			return err
		}
	}
	if w.file == nil {
		return nil
	}
	rest := trailer{key: w.key, length: w.filed, sums: w.sums}.encode()
	if _, err := w.file.WriteAt(rest, w.filed); err != nil {
		w.store.noteWrite(err)
		return ErrTooLarge
	}
	w.store.written.Add(w.store.space(w.filed+int64(len(rest))) - w.store.space(w.filed))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.onDisk = w.filed + int64(len(rest))
	return nil
}

// conclude ends the download with the error that has ended the body, or nil.
func (w *writer) conclude(err error) {
	w.mu.Lock()
	err = cmp.Or(w.stopped, err)
	if w.timer != nil {
		w.timer.Stop()
	}
	whole := err == nil || err == ErrUnproven || err == ErrTooLarge
	if w.end, w.source = err, nil; whole {
		w.end, w.length = io.EOF, w.sizeLocked()
	}
	filed := err == nil && w.onDisk >= 0
	isDocument := err == nil && !filed
	if isDocument && (w.tail == nil || cap(w.tail) > len(w.tail)) {
		w.tail = append([]byte{}, w.tail...) // the cache counts a record's length, not its capacity
	}
	awaitsReaders := w.holds > 0 || !w.wasRead
	lingers := !filed && w.joinableLocked() && awaitsReaders
	switch {
	case filed:
		w.store.keep(w.body, w.onDisk)
	case lingers:
		w.timer = time.AfterFunc(linger, func() { w.store.remove(w.body) })
	}
	if !w.passing {
		w.result = err
		close(w.done)
	}
	w.releaseLocked()
	w.changed.Broadcast()
	w.mu.Unlock()
	if !filed && !lingers {
		w.store.remove(w.body)
	}
}
