package web

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"sync"
)

// MostBytes bounds a body that a guest reads or makes. One that it only passes on has no bound.
const MostBytes = 4 << 20

// These are the errors of a [Body], besides those of its stream.
var (
	ErrTooLarge = fmt.Errorf("a handler reads or makes a body of at most %d MiB; pass a larger one on without reading it", MostBytes>>20)
	ErrUsed     = errors.New("the body was passed on or closed; read it first if it is needed twice")
)

// A Body stays outside the guest until that reads it. It is safe for concurrent use.
type Body struct {
	Length int64 // as it is sent; -1: unknown
	Gzip   bool  // it is sent packed

	stream io.ReadCloser // nil: it was in memory from the start

	mu    sync.Mutex // protects the fields below
	sent  []byte     // as it is sent, if whole
	whole bool
	err   error
}

// BodyOf returns a body that is in memory. Nobody may change the bytes.
func BodyOf(sent []byte, packed bool) *Body {
	return &Body{Length: int64(len(sent)), Gzip: packed, sent: sent, whole: true}
}

// StreamOf returns a body that is still to come. Closing the stream must end a Read that waits.
func StreamOf(stream io.ReadCloser, length int64, packed bool) *Body {
	return &Body{Length: length, Gzip: packed, stream: stream}
}

// Ready reports whether [Body.Load] returns without waiting.
func (b *Body) Ready() bool { return b.stream == nil }

// Load returns the whole body, unpacked. Afterwards it can be passed on any number of times.
func (b *Body) Load() ([]byte, error) { return b.LoadCounted(func(int) error { return nil }) }

// LoadCounted is [Body.Load], and tells count of the bytes that it brings into memory, as they come. An error of count ends it.
func (b *Body) LoadCounted(count func(n int) error) ([]byte, error) {
	sent, err := b.loadSent(count)
	if err != nil || !b.Gzip || len(sent) == 0 {
		return bounded(sent, err)
	}
	plain, err := gzip.NewReader(bytes.NewReader(sent))
	if err != nil {
		return nil, err
	}
	return readBounded(counted{plain, count})
}

func (b *Body) loadSent(count func(int) error) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.whole || b.err != nil:
	case b.Length > MostBytes:
		return nil, ErrTooLarge
	default:
		b.sent, b.err = readBounded(counted{b.stream, count})
		b.whole = b.err == nil
		b.Close()
	}
	return b.sent, b.err
}

type counted struct {
	io.Reader
	count func(int) error
}

func (c counted) Read(to []byte) (int, error) {
	n, err := c.Reader.Read(to)
	if refused := c.count(n); refused != nil {
		return 0, refused
	}
	return n, err
}

func readBounded(r io.Reader) ([]byte, error) {
	return bounded(io.ReadAll(io.LimitReader(r, MostBytes+1)))
}

func bounded(all []byte, err error) ([]byte, error) {
	switch {
	case err != nil:
		return nil, err
	case len(all) > MostBytes:
		return nil, ErrTooLarge
	}
	return all, nil
}

// Take returns the body as it is sent: its bytes if they are in memory, and otherwise, only once, its stream.
func (b *Body) Take() (sent []byte, stream io.Reader, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.whole || b.err != nil {
		return b.sent, nil, b.err
	}
	b.err = ErrUsed
	return nil, b.stream, nil
}

// Close ends the stream. What was loaded stays.
func (b *Body) Close() {
	if b.stream != nil {
		_ = b.stream.Close() // nobody reads on
	}
}
