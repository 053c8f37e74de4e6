package bodies

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// These errors of [Download.Wait] say that readers get the whole body, but nothing stays.
var (
	ErrTooLarge = errors.New("there is no room for the body")
	ErrUnproven = errors.New("nothing shows that the body is whole")
)

// Short is the length up to which a body stays in its record, which must fit into a frame between nodes.
const Short = 2 << 20

// An Incoming is a body that a node begins to receive.
type Incoming struct {
	Key    registry.Key
	ID     string
	Body   io.ReadCloser // must repeat its error, and allow Close during a Read, and twice
	Length int64         // -1: unknown

	Outlook Outlook // counts only if the length is unknown

	Most     int64 // a longer body is not kept; 0: only the disk sets a limit
	InMemory int64 // up to this length the body needs no file; 0: Short, -1: none

	// Without a reader, a body of known length goes on until it is silent for Timeout. Any other may have no
	// end. It goes on for Timeout if it is Fresh, so that further readers can join, and otherwise stops.
	Timeout time.Duration
	Fresh   bool

	// Check, unless it is nil, judges a whole body. Readers get any error but ErrUnproven.
	Check func(body *io.SectionReader) error

	temporary bool // its file only stands in for memory, so it evicts none
}

// A Download is a hold on a body. While there is one, the download goes on, the file is not swept, and
// readers do not see the end. So its holder can store the record first.
type Download struct {
	body    *body
	release sync.Once
}

// Begin starts a download, and takes over in.Body. If the store has that body already, it holds that instead.
func (s *Store) Begin(in Incoming) (*Download, error) {
	b := newBody(s, in.Key, in.ID, in.Length)
	b.source, b.timeout, b.fresh, b.holds, b.grown = in.Body, in.Timeout, in.Fresh, 1, time.Now()
	b.outlook = in.Outlook
	b.users.Store(1)
	for {
		s.mu.Lock()
		old, closed, filed := s.byID[in.ID].useLocked(), s.closed, s.files.find(in.ID) != 0
		s.mu.Unlock()
		if old == nil && filed { // for a new id, nobody must wait for the disk
			old, _ = s.find(in.ID)
		}
		d, err := old.hold(in.Key)
		old.unuse()
		foreign := !IsID(in.ID) || old != nil && old.key != in.Key
		if err == nil || closed || foreign {
			_ = in.Body.Close() // nothing was read
			return d, err
		}
		if s.start(&writer{body: b, in: in}, old) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.watchLocked()
			return &Download{body: b}, nil
		}
	}
}

// start runs a download in place of old, which may be nil, unless another one has taken that place.
func (s *Store) start(w *writer, old *body) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID[w.id] != old || s.closed {
		return false
	}
	s.byID[w.id], s.unfiled[w.body] = w.body, struct{}{}
	s.running.Go(w.run)
	return true
}

// Hold returns a hold on a body that is whole or arriving, or [ErrMissing].
func (s *Store) Hold(key registry.Key, id string) (*Download, error) {
	b, _ := s.find(id)
	defer b.unuse()
	return b.hold(key)
}

// hold may be called on nil.
func (b *body) hold(key registry.Key) (*Download, error) {
	if b == nil || b.key != key {
		return nil, ErrMissing
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.joinableLocked() || !b.store.noteHold(b) {
		return nil, ErrMissing
	}
	b.holds++
	b.watchLocked()
	return &Download{body: b}, nil
}

// noteHold keeps a sweep that is under way from deleting a file, and reports whether it came in time.
func (s *Store) noteHold(b *body) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.removed {
		return false
	}
	if b.useLocked(); b.slot != 0 {
		s.files.slots[b.slot].holds++
	}
	return true
}

// Release ends the hold. It may be called again.
func (d *Download) Release() {
	d.release.Do(func() {
		b := d.body
		b.mu.Lock()
		defer b.mu.Unlock()
		b.holds--
		b.unuse()
		b.releaseLocked()
		b.watchLocked()
	})
}

func (b *body) releaseLocked() {
	if b.holds == 0 && b.end == io.EOF {
		b.released = true
		b.changed.Broadcast()
	}
}

// Drop is Release for a body whose id nobody else has. Only the readers that it has keep it going.
func (d *Download) Drop() {
	d.Release()
	b := d.body
	b.mu.Lock()
	b.wasRead = true
	unread, ended := len(b.readers) == 0, b.end != nil
	b.mu.Unlock()
	if ended {
		b.store.remove(b)
	} else if unread {
		b.stop(ErrAbandoned)
	}
}

// Open returns a reader of the body. It also gets what memory has of one that has failed.
func (d *Download) Open() (*Reader, error) { return d.body.open(true) }

// A Rest returns a body from an offset on, for one reader. before has the bytes up to there. ctx bounds only the call.
type Rest func(ctx context.Context, offset int64, before io.Reader) (io.ReadCloser, error)

// SetRest says how further readers go on if the body passes. With one sender for all, the slowest would
// hold up the others. forMember says that another member has caused the download.
func (d *Download) SetRest(rest Rest, forMember bool) {
	d.body.mu.Lock()
	defer d.body.mu.Unlock()
	d.body.rest, d.body.forMember = rest, forMember
}

// Done is closed when [Download.Wait] need not wait.
func (d *Download) Done() <-chan struct{} { return d.body.done }

// Wait returns what stays of the body: a document, or a file if that is nil.
func (d *Download) Wait(ctx context.Context) (document []byte, err error) {
	b := d.body
	select {
	case <-b.done:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.result != nil || b.onDisk >= 0 {
		return nil, b.result
	}
	return b.tail[:len(b.tail):len(b.tail)], nil
}

// Silence returns for how long the body has not grown.
func (d *Download) Silence() time.Duration {
	d.body.mu.Lock()
	defer d.body.mu.Unlock()
	return time.Since(d.body.grown)
}

// Gather waits for a short body that comes quickly, and reports whether the download is done. It gives up
// when the body becomes a file, and when the timeout is over. With untilAlive it then
// waits for a further byte, so that a sender which has fallen silent fails with ctx.
func (d *Download) Gather(ctx context.Context, timeout time.Duration, untilAlive bool) (done bool, err error) {
	b, deadline := d.body, time.Now().Add(timeout)
	wake := func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.changed.Broadcast()
	}
	defer time.AfterFunc(timeout, wake).Stop()
	defer context.AfterFunc(ctx, wake)()
	b.mu.Lock()
	defer b.mu.Unlock()
	for !b.passing && b.end == nil {
		late := b.grown.After(deadline) || !untilAlive && !time.Now().Before(deadline)
		switch {
		case b.onDisk >= 0 || late:
			return false, nil
		case ctx.Err() != nil:
			return false, ctx.Err()
		}
		b.changed.Wait()
	}
	return true, nil
}

type storeKey struct{}

// With returns a context that tells a source where the bodies of its records go.
func With(ctx context.Context, s *Store) context.Context {
	return context.WithValue(ctx, storeKey{}, s)
}

// In returns the store of a context, or nil.
func In(ctx context.Context) *Store {
	s, _ := ctx.Value(storeKey{}).(*Store)
	return s
}
