package bodies

import (
	"bytes"
	"context"
	"io"
	"os"
)

// readRest reads what follows the bytes that were kept of a body that passes.
func (r *Reader) readRest(p []byte) (int, error) {
	if r.rest == nil {
		rest, err := r.openRest()
		if r.rest = rest; err != nil {
			r.rest = failing{err}
		}
		defer r.detach() // the first Read is the last that may need the file
	}
	n, err := r.rest.Read(p)
	r.ofRest += int64(n)
	if err == io.EOF {
		_, kept := r.Progress()
		r.body.store.noteEnd(r.body.key, kept+r.ofRest)
	}
	return n, err
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// ForMember says that the reader is another member, which may only be making a copy, and can ask the origin itself.
func (r *Reader) ForMember() {
	r.body.mu.Lock()
	defer r.body.mu.Unlock()
	r.member = true
}

// heirLocked returns the reader that may take over the sender, or nil. It is the one for which the
// request was made, as far as that is known, because the URL may not give the same bytes twice.
func (b *body) heirLocked() *Reader {
	for _, r := range b.readers {
		if r.mayInheritLocked() {
			return r
		}
	}
	return nil
}

func (r *Reader) mayInheritLocked() bool { return !r.member || r.body.forMember }

// openRest takes over the sender of the download, or else asks for another.
func (r *Reader) openRest() (io.Reader, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	b := r.body
	b.mu.Lock()
	rest, again, kept, skipped := b.source, b.rest, b.sizeLocked(), r.at-b.sizeLocked()
	before := io.MultiReader(io.NewSectionReader(b.file, 0, b.filed), bytes.NewReader(b.tail))
	whole := kept == b.length
	if r.leave = cancel; whole || b.stopped != nil || b.heirLocked() != r {
		rest = nil
	} else {
		b.source = nil
		b.changed.Broadcast()
	}
	if r.member {
		again = nil
	}
	b.mu.Unlock()
	var err error
	switch {
	case whole:
		return nil, io.EOF
	case rest == nil && again == nil:
		return nil, errPassing
	case rest == nil:
		if rest, err = again(ctx, kept, before); err != nil {
			return nil, err
		}
	}
	b.mu.Lock()
	closed := r.closed
	r.leave = func() { _ = rest.Close() } // it was only read
	b.mu.Unlock()
	if closed {
		_ = rest.Close()
		return nil, os.ErrClosed
	}
	_, err = io.CopyN(io.Discard, rest, skipped)
	return rest, err
}
