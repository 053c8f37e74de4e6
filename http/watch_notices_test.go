package http_test

import (
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
)

// A switched node hears of all changes while on is set.
type switched struct {
	http.Control
	on   atomic.Bool
	wake chan struct{}
}

func (s *switched) Notices(registry.Subscribe) registry.Notices { return s }
func (s *switched) Resumed() bool                               { return false }
func (s *switched) Synced() bool                                { return s.on.Load() }
func (s *switched) Wake() <-chan struct{}                       { return s.wake }
func (s *switched) Close()                                      {}
func (s *switched) Take(buf []registry.Notice) ([]registry.Notice, string, bool) {
	return buf, "t", false
}

// A node that may lack invalidations must not let its clients believe that they
// hear of all changes.
func TestNamesAreOnlySyncedIfTheNodeIs(t *testing.T) {
	e := newMemoryEngine()
	control := &switched{Control: e, wake: make(chan struct{})}
	s := serve(t, e, func(_ *http.Options, d *http.Deps) { d.Control = control })
	f := follow(t, s.Addr(), "/v1/watch?prefix=&view=names")
	f.expect("reset")
	for range 3 {
		control.on.Store(true)
		control.wake <- struct{}{}
		f.expect("synced")
		control.on.Store(false)
		control.wake <- struct{}{}
		f.expect("reset")
	}
}
