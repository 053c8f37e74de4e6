package registrytest

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

// A FakeWriter is a [Fake] that takes writes of values. It ignores their TTL, and
// reports no changes. Set its fields before it is used.
type FakeWriter struct {
	*Fake
	Prefix   string // of the names that it holds
	ReadOnly bool

	around  atomic.Pointer[func(write func() error) error]
	writing sync.Mutex // makes a condition and its write one step
}

// NewFakeWriter returns an empty registry.
func NewFakeWriter(name string) *FakeWriter {
	w := &FakeWriter{Fake: NewFake(name)}
	w.Caps = registry.Capabilities{PushEmpty: true}
	return w
}

// Around has each further write call f, which decides whether and when the write is
// made, and what its error is. f may be nil.
func (w *FakeWriter) Around(f func(write func() error) error) { w.around.Store(&f) }

// Holds implements [registry.Writer].
func (w *FakeWriter) Holds(name string) bool { return strings.HasPrefix(name, w.Prefix) }

// Shares implements [registry.Writer]. It holds for writers around the same [Fake].
func (w *FakeWriter) Shares(other registry.Writer) bool {
	o, ok := other.(*FakeWriter)
	return ok && o.Fake == w.Fake
}

// Writable implements [registry.Writer].
func (w *FakeWriter) Writable() bool { return !w.ReadOnly }

// Write implements [registry.Writer].
func (w *FakeWriter) Write(_ context.Context, name string, change *registry.Write) (rec *registry.Record, err error) {
	write := func() (err error) {
		rec, err = w.write(name, change)
		return err
	}
	if around := w.around.Load(); around != nil && *around != nil {
		err = (*around)(write)
	} else {
		err = write()
	}
	return rec, err
}

func (w *FakeWriter) write(name string, change *registry.Write) (*registry.Record, error) {
	w.writing.Lock()
	defer w.writing.Unlock()
	w.mu.Lock()
	answer := w.answerLocked(name, nil)
	w.mu.Unlock()
	current, err := answer()
	if present := err == nil; change.IfAbsent && present || change.IfPresent && !present || change.IfMatch != nil && (!present || !change.IfMatch(current)) {
		return nil, registry.ErrCondition
	}
	if change.Delete {
		w.Remove(name)
		return nil, nil //nolint:nilnil // there is no record after a deletion
	}
	value := func() *registry.Record {
		return &registry.Record{Key: registry.Key{Name: name}, Document: append([]byte{}, change.Value...), MediaType: "text/plain", Wishes: registry.NoWishes}
	}
	w.PutRecord(value())
	return value(), nil
}
