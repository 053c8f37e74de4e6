package lease

import (
	"context"
	"log/slog"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/internal/base/boottime"
	"github.com/edgecache/edgecache/registry"
)

// Cache is the part of the cache that this package uses.
type Cache interface {
	Invalidate(ctx context.Context, inv *registry.Invalidation) error
	Await(ctx context.Context, id string, level registry.Level) (registry.Confirmation, error)
	Visible(s registry.Selector, reads *registry.Reads) (registry.Selector, bool)
	Confine(selectors []registry.Selector, reads *registry.Reads) ([]registry.Selector, error)
	KindOf(registryName string) registry.Kind
	Tellable(inv *registry.Invalidation) []registry.Selector

	Receive(list []registry.Received) (log func(ctx context.Context) error)
	Apply(inv *registry.Invalidation) registry.Applied
	RaiseAll(m registry.Mode) registry.Applied
	Began(upto func(origin, epoch uint64) uint64) (registry.Position, bool)
}

// Journal is the part of the store that this package uses.
type Journal interface {
	Node() uint64
	Epoch() uint64
	Epochs(yield func(registry.EpochState) bool) error
	Range(origin, epoch, from uint64, yield func(seq uint64, raw []byte) bool) error
	Truncate(origin, epoch, below uint64) error
	ForgetEpoch(origin, epoch uint64) error
	Raise(m registry.Mode, a registry.Applied, instead []registry.EpochState) error
	Identity(name string) (string, error)
	SetIdentity(name, text string) error
}

// These are the names of texts in the journal. No registry has a slash in its name.
const (
	termName   = "/lease"
	marksName  = "/marks"
	ledgerName = "/ledger"
)

// A parent keeps so much for leaves that are away. Another leaf keeps records only to know
// where it has applied them.
var (
	parentLimits = core.Limits{Bytes: 8 << 20, Keep: time.Hour, Epochs: 512, Ledger: 256 << 10}
	leafLimits   = core.Limits{Bytes: 256 << 10, Keep: time.Hour, Epochs: parentLimits.Epochs}
)

// clockOr returns now, or a clock that counts the machine's sleep. Its times are above 0.
func clockOr(now func() time.Duration) func() time.Duration {
	if now != nil {
		return now
	}
	start := time.Now()
	return func() time.Duration {
		if boot, ok := boottime.Now(); ok {
			return boot
		}
		return time.Since(start) + 1
	}
}

func loggerOr(log *slog.Logger) *slog.Logger {
	if log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return log
}

// A signal wakes one goroutine.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default: // a wake-up is pending already
	}
}
