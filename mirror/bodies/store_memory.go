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

// Pin lets the caller keep the document of a record while it sends it. The caller must then call [Store.Unpin].
//
// Beyond the budget, Pin instead returns a reader of a temporary file, and the caller must let go of the document.
// Callers share the file if they give the same id, which comes from [NewID].
func (s *Store) Pin(document []byte, id string) (spilled *Reader, err error) {
	pin := func() bool { return s.budget.pin(document, s.Memory) }
	if len(document) <= Tiny || pin() || s.dropLingering() && pin() {
		return nil, nil //nolint:nilnil // the caller has the bytes
	}
	if spilled = s.spill(document, id); spilled == nil && !s.budget.pin(document, s.Memory+s.Cached) {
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

// spill returns nil if no file can be had. The file has no key, so the next sweep deletes it.
func (s *Store) spill(document []byte, id string) *Reader {
	download := s.writeOut(registry.Key{}, id, document)
	if download == nil {
		return nil
	}
	defer download.Release()
	if r, err := download.Open(); err == nil {
		return r
	}
	return nil
}

// Park keeps a document in a file for some time, where [Store.Open] finds it. It reports whether it could.
func (s *Store) Park(key registry.Key, id string, document []byte, d time.Duration) bool {
	download := s.writeOut(key, id, document)
	if download == nil {
		return false
	}
	download.Release() // readers see the end only after that
	again, err := s.Hold(key, id)
	if err == nil {
		time.AfterFunc(d, again.Release)
	}
	return err == nil
}

// writeOut returns a hold on a file with a document, or nil.
func (s *Store) writeOut(key registry.Key, id string, document []byte) *Download {
	length := int64(len(document))
	if length > s.Largest(true) {
		return nil
	}
	download, err := s.Begin(Incoming{Key: key, ID: id, Body: io.NopCloser(bytes.NewReader(document)), Length: length, InMemory: -1})
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), spillTimeout)
	defer cancel()
	if _, err := download.Wait(ctx); err != nil {
		download.Drop()
		return nil
	}
	return download
}

// OpenDocument is [Store.Pin] for a caller that needs a reader, which begins at an offset.
func (s *Store) OpenDocument(document []byte, offset int64) (io.ReadCloser, error) {
	spilled, err := s.Pin(document, NewID())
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
