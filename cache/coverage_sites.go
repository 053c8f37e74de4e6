package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// judgeRead returns what the read of a mirror would find: a response of its own name, or else the stranger's copy.
func (f forecast) judgeRead(ctx context.Context, in tier, k *coverage.Key) coverage.Copy {
	own := coverage.Copy{Cause: coverage.Missing}
	f.visit = variant.Request{Cookie: k.PassedForCredentials()}
	if k.UsesName() {
		own = f.judgeResponse(ctx, in, k.Name, k.Headers)
	}
	if k.StrangersCopy == "" || own.Cause == coverage.Absent {
		return own
	}
	switch spare := f.judgeResponse(ctx, in, k.StrangersCopy, traffic.Headers{}); {
	case spare.Cause == "":
		own.Cause, own.Left = "", max(own.Left, spare.Left)
	case own.Cause != "" && (spare.Cause == coverage.New || spare.Cause == coverage.TooOld):
		own.Cause = spare.Cause
	}
	return own
}

// isSelected reports whether a record that fits may answer the read of a web site.
func (f forecast) isSelected(rec *registry.Record) bool {
	if !f.visit.Cookie && !mirror.IsStrangersCopy(rec) {
		return true // what else is wrong with it names a better cause
	}
	if f.naming == nil {
		return false
	}
	return variant.UseOf(f.visit, &variant.Stored{Traits: mirror.TraitsOf(rec, f.naming.Head(rec)), Fit: variant.FitExactly}) != variant.Never
}

// strangersCopyLasts returns the age up to which a stranger's copy is served. Its TTL only says when it is renewed.
func strangersCopyLasts(w freshness.Windows) time.Duration { return w.Serve - w.Fresh }
