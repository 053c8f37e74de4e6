package registry

import (
	"context"
	"sync/atomic"
)

type spareKey struct{}

// Sparing returns a context for one lookup, and a function that reports
// afterwards whether the lookup made no call of its own. The engine does not
// count such a lookup against the registry's rate.
func Sparing(ctx context.Context) (lookup context.Context, spared func() bool) {
	var said atomic.Bool
	return context.WithValue(ctx, spareKey{}, &said), said.Load
}

// Spare is called by a source when a lookup makes no call of its own. An absence
// that it then reports without an age is no sign that the registry answers.
func Spare(ctx context.Context) {
	if said, ok := ctx.Value(spareKey{}).(*atomic.Bool); ok {
		said.Store(true)
	}
}
