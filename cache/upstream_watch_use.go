package cache

import (
	"context"
	"time"

	shared "github.com/edgecache/edgecache/internal/model/watch"
)

// noteUse notes that a client has asked for the name that the watch follows. w may
// be nil.
func (w *watch) noteUse(now time.Duration) {
	// One store a second keeps the cache line shared.
	if w != nil && w.name != allNames && int64(now) >= w.usedUntil.Load()-int64(w.up.policy.Idle-time.Second) {
		w.usedUntil.Store(int64(now + w.up.policy.Idle))
	}
}

// withUse returns a context that tells the source whether the watch's name is in use.
func (ws *watches) withUse(ctx context.Context, w *watch) context.Context {
	return shared.WithUse(ctx, func() bool { return int64(ws.now()) < w.usedUntil.Load() || ws.subs.FollowsName(w.name) })
}

// A crowdedSource may have more watches than it can run at a time. Crowded says so
// for operators, or returns nil.
type crowdedSource interface{ Crowded() error }

func (u *upstream) crowded() error {
	if s, ok := u.Source.(crowdedSource); ok {
		return s.Crowded()
	}
	return nil
}
