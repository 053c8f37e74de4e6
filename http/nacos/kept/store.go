// Package kept holds the last answers that Nacos gave to each set of credentials, in memory
// and on disk.
//
// An answer is encrypted with a key that is derived from its request, credentials included. So
// only the same request finds it, and the disk shows neither names, passwords nor contents.
package kept

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	maxSize   = 64 << 20
	blockSize = 4 << 10 // what each file costs beside its content

	// fenceLife is longer than any request to Nacos takes.
	fenceLife = 5 * time.Minute
)

// A Key names one answer.
type Key struct {
	Subject string // what the answer is about
	Variant string // the credentials, and the rest of the request
}

type digest [sha256.Size]byte

type id struct{ subject, variant digest }

type entry struct {
	version digest
	sealed  []byte
	asked   time.Time
	saved   time.Time // the value of asked that the disk has or will get
	since   time.Time // since when the key has had an answer; zero: since before the start
}

func (e *entry) size() int { return len(e.sealed) + blockSize }

// A fence rejects the answers of other versions that were asked for before its time.
type fence struct {
	version digest
	before  time.Time
	since   map[digest]time.Time // of the erased answers by variant, for those that replace them
}

func (f fence) rejects(e *entry) bool { return e.version != f.version && e.asked.Before(f.before) }

// A Store is safe for concurrent use.
type Store struct {
	dir    string // "": only memory
	secret []byte
	log    *slog.Logger
	wake   chan struct{}
	stop   context.CancelFunc
	closed chan struct{}

	mu      sync.Mutex // protects the fields below
	maxAge  time.Duration
	entries map[id]*entry
	size    int
	fences  map[digest]fence // by subject
	cleared time.Time        // no answer counts that was asked for earlier
	dirty   map[id]bool      // the disk has another state
	flushed chan struct{}    // closed when the disk has what is dirty now
}

// Open reads what dir has. A fault of the disk is logged, and the store goes on in memory.
func Open(dir string, secret []byte, maxAge time.Duration, log *slog.Logger) *Store {
	s := &Store{dir: dir, secret: secret, log: log, maxAge: maxAge, wake: make(chan struct{}, 1), closed: make(chan struct{}),
		entries: map[id]*entry{}, fences: map[digest]fence{}, dirty: map[id]bool{}, flushed: make(chan struct{})}
	if err := s.load(); err != nil {
		log.Warn("some cached configurations of Nacos cannot be read", "err", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	go s.run(ctx)
	return s
}

// Close returns when the disk has all changes.
func (s *Store) Close() {
	s.stop()
	<-s.closed
}

// SetMaxAge changes the age at which answers are erased.
func (s *Store) SetMaxAge(age time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxAge = age
}

// Digest returns a keyed hash of the parts.
func (s *Store) Digest(parts ...string) [sha256.Size]byte {
	h := hmac.New(sha256.New, s.secret)
	for _, part := range parts {
		fmt.Fprintf(h, "%d:%s", len(part), part)
	}
	return digest(h.Sum(nil))
}

func (s *Store) idOf(k Key) id {
	return id{s.Digest("subject", k.Subject), s.Digest("variant", k.Subject, k.Variant)}
}

func (s *Store) cipherOf(k Key) cipher.AEAD {
	key := s.Digest("cipher", k.Subject, k.Variant)
	block, _ := aes.NewCipher(key[:])              // the key has 32 bytes
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the block is of AES
	return aead
}

// Get returns an answer and its age.
func (s *Store) Get(k Key) (data []byte, age time.Duration, ok bool) {
	s.mu.Lock()
	e := s.usableLocked(s.idOf(k))
	if e != nil {
		age = time.Since(e.asked)
	}
	s.mu.Unlock()
	if e == nil {
		return nil, 0, false
	}
	data, err := s.cipherOf(k).Open(nil, nil, e.sealed, e.version[:])
	if err != nil {
		s.Delete(k)
	}
	return data, age, err == nil
}

// Span returns since when a key has had an answer, and until when the present one may be served.
func (s *Store) Span(k Key) (since, until time.Time, ok bool) {
	at := s.idOf(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.usableLocked(at); e != nil {
		return e.since, e.asked.Add(s.maxAge), true
	}
	return since, until, false
}

func (s *Store) usableLocked(at id) *entry {
	if e := s.entries[at]; e != nil && time.Since(e.asked) < s.maxAge {
		return e
	}
	return nil
}

// Due reports whether an answer is missing, or old enough to be asked for again.
func (s *Store) Due(k Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[s.idOf(k)]
	return s.maxAge > 0 && (e == nil || time.Since(e.asked) >= s.renewalLocked())
}

func (s *Store) renewalLocked() time.Duration { return min(s.maxAge/10, time.Hour) }

// Put keeps an answer that was asked for at the given time, unless the store knows of something
// newer. Answers of one version are interchangeable.
func (s *Store) Put(k Key, version string, data []byte, asked time.Time) {
	at, e := s.idOf(k), &entry{version: s.Digest("version", k.Subject, version), asked: asked, saved: asked, since: time.Now()}
	e.sealed = s.cipherOf(k).Seal(nil, nil, data, e.version[:])
	s.change(func() {
		switch old := s.entries[at]; {
		case s.maxAge == 0, asked.Before(s.cleared), s.fences[at.subject].rejects(e), old != nil && old.asked.After(asked):
		case old != nil && old.version == e.version:
			s.confirmLocked(at, old, asked)
		default:
			if s.usableLocked(at) != nil {
				e.since = old.since
			} else if since, ok := s.fences[at.subject].since[at.variant]; ok {
				e.since = since
			}
			s.removeLocked(at)
			s.entries[at], s.dirty[at] = e, true
			s.size += e.size()
			s.evictLocked()
		}
	})
}

// Confirm notes that an answer is still true.
func (s *Store) Confirm(k Key) {
	at := s.idOf(k)
	s.change(func() {
		if e := s.usableLocked(at); e != nil {
			s.confirmLocked(at, e, time.Now())
		}
	})
}

// confirmLocked spares the disk a write for each read.
func (s *Store) confirmLocked(at id, e *entry, asked time.Time) {
	if e.asked = asked; asked.Sub(e.saved) >= s.renewalLocked() {
		e.saved, s.dirty[at] = asked, true
	}
}

// Delete erases one answer.
func (s *Store) Delete(k Key) { s.change(func() { s.removeLocked(s.idOf(k)) }) }

// Supersede erases the answers about a subject that have another version and were asked for before
// the given time. That includes those that have yet to arrive.
func (s *Store) Supersede(subject, version string, before time.Time) {
	of, f := s.idOf(Key{Subject: subject}).subject, fence{version: s.Digest("version", subject, version), before: before}
	s.change(func() {
		if f.since = s.fences[of].since; f.since == nil {
			f.since = map[digest]time.Time{}
		}
		if before.After(s.fences[of].before) {
			s.fences[of] = f
		}
		for at, e := range s.entries {
			if at.subject == of && f.rejects(e) {
				f.since[at.variant] = e.since
				s.removeLocked(at)
			}
		}
	})
}

// Clear erases all answers, and those that have yet to arrive.
func (s *Store) Clear() {
	s.change(func() {
		s.cleared = time.Now()
		for at := range s.entries {
			s.removeLocked(at)
		}
	})
}

func (s *Store) removeLocked(at id) {
	if e := s.entries[at]; e != nil {
		s.size -= e.size()
		s.dirty[at] = true
		delete(s.entries, at)
	}
}

// evictLocked frees a tenth of a full store, the oldest answers first.
func (s *Store) evictLocked() {
	if s.size <= maxSize {
		return
	}
	oldest := slices.SortedFunc(maps.Keys(s.entries), func(a, b id) int { return s.entries[a].asked.Compare(s.entries[b].asked) })
	for ; s.size > maxSize/10*9; oldest = oldest[1:] {
		s.removeLocked(oldest[0])
	}
}

func (s *Store) expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for at := range s.entries {
		if s.usableLocked(at) == nil {
			s.removeLocked(at)
		}
	}
	maps.DeleteFunc(s.fences, func(_ digest, f fence) bool { return time.Since(f.before) > fenceLife })
}
