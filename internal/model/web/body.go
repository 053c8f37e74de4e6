package web

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/base/gunzip"
)

// MostBytes is the size of a whole body that any handler may read or make. One with much memory may have larger ones.
const MostBytes = 4 << 20

// These are the errors of a [Body], besides those of its stream.
var (
	ErrTooLarge = errors.New("the body is too large")
	ErrUsed     = errors.New("the body was passed on or closed; read it first if it is needed twice")
)

// TooLarge returns [ErrTooLarge] for a limit.
func TooLarge(most int) error {
	return fmt.Errorf("%w: this handler reads or makes a whole body of at most %d MiB; raise limits.memory_pages of its manifest, or let the body flow", ErrTooLarge, most>>20)
}

// A Body stays outside the guest until that reads it. It is safe for concurrent use.
type Body struct {
	Length int64 // as it is sent; -1: unknown
	Gzip   bool  // it is sent packed
	Flows  bool  // the guest makes it while it is sent

	stream  io.ReadCloser // nil: it was in memory from the start
	touched atomic.Bool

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

// Touched reports whether anybody has tried to load or take the body. A refusal, too, tells something of it.
func (b *Body) Touched() bool { return b.touched.Load() }

// Load returns the whole body, unpacked, if it has at most [MostBytes]. Afterwards it can be passed on any number of times.
func (b *Body) Load() ([]byte, error) { return b.LoadUpTo(MostBytes, nil) }

// LoadUpTo is [Body.Load] with another limit. It tells count, which may be nil, of the bytes that it
// brings into memory, as they come. An error of count ends it.
func (b *Body) LoadUpTo(most int, count func(n int) error) ([]byte, error) {
	sent, err := b.loadSent(most, count)
	switch {
	case err != nil:
		return nil, err
	case b.Gzip:
		return readUpTo(most, counted{gunzip.NewReader(bytes.NewReader(sent)), count})
	case len(sent) > most:
		return nil, TooLarge(most)
	}
	return sent, nil
}

func (b *Body) loadSent(most int, count func(int) error) ([]byte, error) {
	b.touched.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.whole || b.err != nil:
	case b.Length > int64(most):
		return nil, TooLarge(most)
	default:
		b.sent, b.err = readUpTo(most, counted{b.stream, count})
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
	if c.count == nil {
		return n, err
	}
	if refused := c.count(n); refused != nil {
		return 0, refused
	}
	return n, err
}

func readUpTo(most int, r io.Reader) ([]byte, error) {
	switch all, err := io.ReadAll(io.LimitReader(r, int64(most)+1)); {
	case err != nil:
		return nil, err
	case len(all) > most:
		return nil, TooLarge(most)
	default:
		return all, nil
	}
}

// Open is [Body.Take] for a reader of the unpacked body. waits says that it is not in memory.
func (b *Body) Open() (r io.Reader, waits bool, err error) {
	sent, r, err := b.Take()
	if waits = r != nil; !waits {
		r = bytes.NewReader(sent)
	}
	if b.Gzip {
		r = gunzip.NewReader(r)
	}
	return r, waits, err
}

// Take returns the body as it is sent: its bytes if they are in memory, and otherwise, only once, its stream.
func (b *Body) Take() (sent []byte, stream io.Reader, err error) {
	b.touched.Store(true)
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
