package certs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// A Renewable is a value that is made from PEM files, and made again when they change.
// While they are unusable, the last usable value stays. It has no goroutine: its
// callers check the files. A nil Renewable has the zero value for ever.
type Renewable[T any] struct {
	files  []string
	load   func() (T, error)
	logger *slog.Logger

	mu       sync.Mutex // held while the files are read; protects the fields below
	value    T
	renewals uint64
	checked  time.Time
	loaded   digest // of the files that value came from
	refused  digest // of unusable files that were reported already
}

// A digest tells whether files have changed. Their times and sizes cannot, because
// certificates are of much the same size, and copies may keep their times.
type digest [sha256.Size]byte

var errUnfinished = errors.New("a file ends within a PEM block")

// Follow calls load, and returns its error. load must read the files, of which those
// without a name do not count. A nil logger discards.
func Follow[T any](load func() (T, error), logger *slog.Logger, files ...string) (*Renewable[T], error) {
	r := &Renewable[T]{load: load, logger: cmp.Or(logger, slog.New(slog.DiscardHandler))}
	r.files = slices.DeleteFunc(slices.Clone(files), func(name string) bool { return name == "" })
	if err := r.Reload(); err != nil {
		return nil, err
	}
	return r, nil
}

// Reload reads the files now, and says why they are unusable.
func (r *Renewable[T]) Reload() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, _ := digestOf(r.files...)
	return r.loadLocked(now)
}

// Get returns the value, which nobody may change, and a number that rises with each new
// one. It checks the files first, unless it has done so within maxAge. Unusable files
// are reported once.
func (r *Renewable[T]) Get(maxAge time.Duration) (value T, renewals uint64) {
	if r == nil {
		return value, 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.checked) >= maxAge {
		r.checkLocked()
		r.checked = time.Now()
	}
	return r.value, r.renewals
}

func (r *Renewable[T]) checkLocked() {
	now, err := digestOf(r.files...)
	if now == r.loaded {
		return
	}
	if err == nil {
		err = r.loadLocked(now)
	}
	if err == nil {
		r.logger.Info("certificate reloaded", "cert", r.files[0])
	} else if r.refused != now {
		r.refused = now
		r.logger.Warn("certificate changed but cannot be used; the old one stays in use", "cert", r.files[0], "error", err)
	}
}

// loadLocked takes the digest from before the files are loaded, so that a file that
// is still being written is loaded again later.
func (r *Renewable[T]) loadLocked(before digest) error {
	value, err := r.load()
	if err == nil {
		r.value, r.loaded, r.refused = value, before, digest{}
		r.renewals++
	}
	return err
}

// digestOf returns the digest of some files. It fails for one that is half written, because
// parsers would take the certificates before the cut for all.
func digestOf(files ...string) (_ digest, err error) {
	sum := sha256.New()
	for _, file := range files {
		text, _ := textfile.ReadPEM(file) // load says what is wrong
		sum.Write(append(text, 0))
		if bytes.LastIndex(text, []byte("-----BEGIN")) > bytes.LastIndex(text, []byte("-----END")) {
			err = errUnfinished
		}
	}
	return digest(sum.Sum(nil)), err
}
