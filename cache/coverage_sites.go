package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// judgeRead returns what the read of a mirror would find: a response of its own name, or else the stranger's copy.
func (f forecast) judgeRead(ctx context.Context, in tier, k *coverage.Key) coverage.Copy {
	own := coverage.Copy{Cause: coverage.Missing}
	if k.UsesName() {
		f.inPlace = k.PassedForCredentials()
		own = f.judgeResponse(ctx, in, k.Name, k.Headers)
	}
	if k.StrangersCopy == "" || own.Cause == coverage.Absent {
		return own
	}
	f.inPlace = true
	switch spare := f.judgeResponse(ctx, in, k.StrangersCopy, traffic.Headers{}); {
	case spare.Cause == "":
		own.Cause, own.Left = "", max(own.Left, spare.Left)
	case own.Cause != "" && (spare.Cause == coverage.New || spare.Cause == coverage.TooOld):
		own.Cause = spare.Cause
	}
	return own
}

// isOfPage reports whether a response may be served in place of a visitor's own. A public 404 or redirect may not.
func (f forecast) isOfPage(rec *registry.Record) bool {
	if f.naming == nil {
		return false
	}
	h := f.naming.Head(rec)
	return mirror.IsOfPage(h.Status, h.Header())
}

// strangersCopyLasts returns the age up to which a stranger's copy is served. Its TTL only says when it is renewed.
func strangersCopyLasts(w freshness.Windows) time.Duration { return w.Serve - w.Fresh }
