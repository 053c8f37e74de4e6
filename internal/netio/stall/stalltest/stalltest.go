// Package stalltest spends a budget for stalls, so that a test needs only one slow client.
package stalltest

import (
	"io"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/stall"
	"github.com/edgecache/edgecache/internal/testkit"
)

// Overrun waits until one client counts with at least so many bytes. It then adds others until that client is dropped.
func Overrun(t testing.TB, b *stall.Budget, least int) {
	t.Helper()
	testkit.Until(t, "the client counts", func() bool {
		held, _ := b.Stats()
		return held >= max(least, stall.Overhead)
	})
	testkit.Until(t, "the client is dropped", func() bool {
		_, before := b.Stats()
		for range 4 {
			other := b.Client(io.NopCloser(nil))
			other.Wait(b.Limit()) // which counts as a quarter
			defer other.Done(0)
		}
		held, dropped := b.Stats()
		return dropped > before && held == b.Limit()/4*4
	})
}
