package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// askOwnerOrSource asks the owner of the flight's key, and the registry if the
// owner gives no copy. copied says that the reply is the owner's.
//
// An owner may hang, so the registry is also asked when half of the callers'
// time is over. The owner's answer still counts if it comes first, because it
// may be the registry that is slow.
func (fs *fills) askOwnerOrSource(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, copied bool) {
	if f.direct {
		r, asOf = fs.askSource(ctx, f, h.have)
		return r, asOf, false
	}
	if why := f.up.lost.Load(); why != nil && fs.peers.ownerReaches(f.up, f.key.Name) {
		return fs.askOwnerOnly(ctx, f, h, *why)
	}
	ofOwner, leaveOwner := context.WithCancel(ctx)
	defer leaveOwner()
	ofSource, leaveSource := context.WithCancel(ctx)
	defer leaveSource()
	var own reply
	var ownAsOf registry.Position
	done := make(chan struct{})
	hedge := time.AfterFunc((time.Duration(f.until.Load())-fs.now())/2, func() {
		defer close(done)
		if own, ownAsOf = fs.askSource(ofSource, f, h.have); own.err == nil {
			leaveOwner()
		}
	})
	r, asOf, copied = fs.peers.askOwner(ofOwner, f, h)
	switch hedged := !hedge.Stop(); {
	case hedged:
		if copied {
			leaveSource()
		}
		<-done
	case !copied:
		own, ownAsOf = fs.askSource(ctx, f, h.have) // if ctx has just ended ofOwner, it may not have ended ofSource yet
	}
	if copied {
		return r, asOf, true
	}
	return own, ownAsOf, false
}
