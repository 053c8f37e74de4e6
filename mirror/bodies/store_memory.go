package bodies

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// memoryTimeout is how long a download without a file waits for memory. Fast clients give it back by then.
	memoryTimeout = time.Second
	// spillTimeout keeps a disk that hangs from holding up the senders of documents.
	spillTimeout = 2 * time.Second
)

// ErrNoMemory says that slow readers have all the memory for bodies, and that the disk cannot help.
var ErrNoMemory = errors.New("there is no memory for sending the body")

// A Stored returns the key and the [FileID] under which the disk may have a document. It is called only when memory is short.
type Stored func() (key registry.Key, id string)

// Pin lets the caller keep the document of a record while it sends it. The caller must then call [Store.Unpin].
//
// Beyond the budget, Pin instead returns a reader of a file, and the caller must let go of the document. That is the file
// which stored names, unless that is nil or missing. Otherwise it is a temporary one, which callers share if they give the
// same id from [NewID].
func (s *Store) Pin(document []byte, id string, stored Stored) (spilled *Reader, err error) {
	pin := func() bool { return s.budget.pin(document, s.Memory) }
	if len(document) <= Tiny || pin() || s.dropLingering() && pin() {
		return nil, nil //nolint:nilnil // the caller has the bytes
	}
	if spilled = s.spill(document, id, stored); spilled == nil && !s.budget.pin(document, s.Memory+s.Cached) {
		return nil, ErrNoMemory
	}
	return spilled, nil
}

// Unpin ends a [Store.Pin] that has returned neither a reader nor an error.
func (s *Store) Unpin(document []byte) {
	if len(document) > Tiny {
		s.budget.unpin(document)
	}
}

// TakeMemory reports whether a body of this length may arrive in memory without a download. The caller must
// then call [Store.GiveMemory].
func (s *Store) TakeMemory(length int64) bool {
	return length <= Tiny || s.budget.take(length, s.Memory-s.Queued())
}

// GiveMemory ends a [Store.TakeMemory] that has returned true.
func (s *Store) GiveMemory(length int64) {
	if length > Tiny {
		s.budget.give(length)
	}
}

// AwaitMemory waits until [Store.Pin] has room for a document of this length, and reports whether it has.
func (s *Store) AwaitMemory(ctx context.Context, length int64) bool {
	return s.budget.await(ctx, 0, s.Memory+s.Cached-length)
}

// spill returns nil if no file can be had. A temporary file has no key, so the next sweep or eviction deletes it.
func (s *Store) spill(document []byte, id string, stored Stored) *Reader {
	ctx, cancel := context.WithTimeout(context.Background(), spillTimeout)
	defer cancel()
	download := s.holdStored(ctx, stored, document)
	if download == nil {
		download = s.writeOut(ctx, registry.Key{}, id, document)
		defer s.Orphan(id)
	}
	if download == nil {
		return nil
	}
	defer download.Release()
	if r, err := download.Open(); err == nil {
		return r
	}
	return nil
}

// Park keeps a document in a file for some time, where [Store.Open] finds it by this id. It reports whether it could.
func (s *Store) Park(key registry.Key, id string, document []byte, d time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), spillTimeout)
	defer cancel()
	hold := s.holdStored(ctx, storedAs(key, document), document)
	if hold == nil {
		download := s.writeOut(ctx, key, id, document)
		if download == nil {
			return false
		}
		download.Release() // readers see the end only after that
		var err error
		if hold, err = s.Hold(key, id); err != nil {
			return false
		}
	}
	s.parked.Store(id, hold)
	time.AfterFunc(d, func() {
		s.parked.CompareAndDelete(id, hold)
		hold.Release()
	})
	return true
}

// fileOf returns the id of the file that has a body. It differs from the body's only for a document that is parked.
func (s *Store) fileOf(id string) string {
	if hold, ok := s.parked.Load(id); ok {
		return hold.(*Download).body.id
	}
	return id
}

func storedAs(key registry.Key, document []byte) Stored {
	return func() (registry.Key, string) { return key, FileID(key, document) }
}

// holdStored returns a hold on the sound file that the disk has of a document. It returns nil if there is none, or ctx ends first.
func (s *Store) holdStored(ctx context.Context, stored Stored, document []byte) *Download {
	if stored == nil || s.Dir == "" {
		return nil
	}
	key, id := stored()
	if s.Lacks(id) {
		return nil
	}
	found := make(chan *Download)
	go func() { // Close does not wait for it, because the disk may hang
		hold := s.holdSound(key, id, document)
		select {
		case found <- hold:
		case <-ctx.Done():
			if hold != nil {
				hold.Release()
			}
		}
	}()
	select {
	case hold := <-found:
		return hold
	case <-ctx.Done():
		return nil
	}
}

// writeOut returns a hold on a temporary file with a document, or nil.
func (s *Store) writeOut(ctx context.Context, key registry.Key, id string, document []byte) *Download {
	length := int64(len(document))
	if length > s.Largest(true) || ctx.Err() != nil {
		return nil
	}
	download, err := s.Begin(Incoming{Key: key, ID: id, Body: io.NopCloser(bytes.NewReader(document)), Length: length, InMemory: -1, temporary: true})
	if err != nil {
		return nil
	}
	if _, err := download.Wait(ctx); err != nil {
		download.Drop()
		return nil
	}
	return download
}

// OpenDocument is [Store.Pin] for a caller that needs a reader, which begins at an offset.
func (s *Store) OpenDocument(key registry.Key, document []byte, offset int64) (io.ReadCloser, error) {
	spilled, err := s.Pin(document, NewID(), storedAs(key, document))
	switch {
	case err != nil:
		return nil, err
	case spilled == nil:
		return pinned{bytes.NewReader(document[offset:]), sync.OnceFunc(func() { s.Unpin(document) })}, nil
	}
	if err := spilled.Start(offset, offset+1); err != nil {
		spilled.Close()
		return nil, err
	}
	return spilled, nil
}

type pinned struct {
	io.Reader
	unpin func()
}

func (p pinned) Close() error {
	p.unpin()
	return nil
}

// dropLingering removes the bodies that only wait for late readers, and reports whether there were any.
// Such a reader repeats its lookup.
func (s *Store) dropLingering() (dropped bool) {
	s.mu.Lock()
	unfiled := slices.Collect(maps.Keys(s.unfiled))
	s.mu.Unlock()
	for _, b := range unfiled {
		dropped = b.onlyLingers() && s.remove(b) || dropped
	}
	return dropped
}
