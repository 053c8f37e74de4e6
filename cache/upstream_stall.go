package cache

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/model/duty"
)

// A registry that stands still for some seconds has lost no watch. Package health decides for how
// long the watches are kept.

func hangsForPeer(g *duty.Group) bool {
	return g != nil && slices.ContainsFunc(g.All, func(w duty.Worker) bool { return !w.Self && w.Trouble == health.Hangs.Text })
}

// stalled reports whether new watches have to wait.
func (ws *watches) stalled(u *upstream) bool {
	return !u.health.MayWatch(hangsForPeer(ws.peers.table().Registry(u.Name)))
}

// judgeSilentWatches handles the watches that have given no sign of life since a cache time.
func (ws *watches) judgeSilentWatches(u *upstream, v health.Verdict, since time.Duration) {
	silent := func(w *watch) bool { return w.syncedBefore(since) && w.lastHeard() < since }
	switch v {
	case health.Restart:
		ws.endWatches(u, silent)
	case health.Doubt, health.Trust:
		doubted := v == health.Doubt
		for _, w := range u.watchesWhere(silent) {
			if w.doubted.Swap(doubted) != doubted {
				ws.watchChanged(w, !doubted)
			}
		}
	}
}
