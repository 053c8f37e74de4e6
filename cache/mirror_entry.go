package cache

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The records of an exact source are HTTP responses, see [registry.Capabilities]. This
// file has what differs for their entries, and mirror.go for their lookups.

// personal reports whether a name belongs to one credential. Only a lookup that has the
// credential can fetch it.
func (u *upstream) personal(name string) bool {
	return u.Kind == registry.KindResponse && mirror.IsPrivate(name)
}

// local reports whether a personal name means something only on this node, so that no other gets its record.
func (u *upstream) local(name string) bool {
	return u.Kind == registry.KindResponse && mirror.IsLocal(name)
}

// hasCredential reports whether a leaf's question has the credential to which its name belongs.
func (u *upstream) hasCredential(ctx context.Context, q *ask.Question) bool {
	judge, ok := u.rules().(interface {
		Proves(ctx context.Context, name string) bool
	})
	return ok && judge.Proves(mirror.WithRelayed(ctx, q.Name, q.Headers), q.Name)
}

// needsClient reports whether a name hides a part of its request, so that the node cannot
// fetch it by itself.
func (u *upstream) needsClient(name string) bool {
	return u.Kind == registry.KindResponse && mirror.NeedsTicket(name)
}

// naming returns the options by which a mirror names requests. It is nil on a leaf.
func (u *upstream) naming() *mirror.Options {
	if source, ok := u.Source.(interface{ Naming() *mirror.Options }); ok {
		return source.Naming()
	}
	return nil
}

// shown returns a name without the secrets that a URL may have.
func (u *upstream) shown(name string) string {
	if u.Kind == registry.KindResponse {
		return mirror.Shown(name)
	}
	return name
}

// isMarker reports whether a record only says that requests must pass. rec may be nil.
func isMarker(rec *registry.Record) bool {
	return rec != nil && rec.Kind == registry.KindResponse && mirror.Status(rec) == 0
}

// staysInMemory reports whether a record is a marker, or a response that no outage may serve and that may be a secret. rec may be nil.
func staysInMemory(rec *registry.Record) bool {
	return isMarker(rec) || rec != nil && rec.Kind == registry.KindResponse && mirror.AudienceOf(rec).IsNobody()
}

// shareable reports whether a fetch of an entry may be good for other requests than those
// that wait for it, as far as its last answer tells. e may be nil.
func (u *upstream) shareable(name string, e *entry) bool {
	return !u.can.Exact || e.reusable() && !u.personal(name)
}

// reusable reports whether the next response may answer more than one request, as far as
// the one in e tells. e may be nil.
func (e *entry) reusable() bool {
	if e.record() == nil {
		return true
	}
	return e.windows.Fresh > 0 && e.flags.Load()&outlasted == 0 && !isMarker(e.rec)
}

// outlivesOutage reports whether a stranger's copy is older than stale_if_error.
func (e *entry) outlivesOutage(age time.Duration) bool {
	return mirror.IsStrangersCopy(e.rec) && age > strangersCopyLasts(e.windows)
}

// noteOutlasted notes whether the response in e was already stale when it came.
func (e *entry) noteOutlasted(r *reply) {
	if r.firsthand && r.received-e.confirmed >= e.windows.Fresh {
		e.flags.Or(outlasted)
	}
}

// repeatsFailureOf reports whether held has noted the outage that has failed a reply. Flights of one
// name run side by side, see wanted.own, and must not lengthen the back-off once each.
func (r *reply) repeatsFailureOf(held *entry) bool {
	return r.via == precedence.Origin && held != nil && held.fails > 0 && held.failedAt > r.asked
}

// onlyConfirmsLocked reports whether the disk need not hear that e has confirmed held.
// Without a TTL each request does that, and the disk has the entry only for an outage, in
// which it may count as a little older than it is.
func (d *disk) onlyConfirmsLocked(held, e *entry) bool {
	if e.windows.Fresh > 0 || e.savedIn.Load() != d.store.Directory() {
		return false
	}
	savedLately := e.confirmed-time.Duration(e.savedAt.Load()) < min(backfillAge, e.windows.Serve/10)
	return savedLately && max(d.modeOfLocked(held), e.mode()) == registry.ModeNone
}

// Rules are the settings of a mirror that set the windows of its responses.
type Rules interface {
	// WishesOf returns the wishes that a response would have if it were fetched under these rules.
	WishesOf(rec *registry.Record) registry.Freshness
	// Disowns reports whether a former login of the node has fetched a response. Each hit calls it.
	Disowns(rec *registry.Record) bool
}

// A keeper is a source that knows which of its responses a change of the configuration does not concern.
type keeper interface {
	Keeps(rec *registry.Record) bool
}

// rules returns those of a mirror's source, or what a leaf has learned of them, or nil.
func (u *upstream) rules() Rules {
	if u.ownRules != nil {
		return u.ownRules
	}
	return u.Rules
}

// applyRules gives a response from before a change of the rules the wishes that follow from
// the present ones. Its record carries them to peers and leaves. e must be unpublished.
func (u *upstream) applyRules(e *entry) (changed bool) {
	if !u.reshaped(e) {
		return false
	}
	rec := u.ruled(e.rec)
	if changed = rec != e.rec; changed {
		e.rec, e.relay = rec, nil
		u.setWindows(e)
	}
	return changed
}

// ruled returns a record with the provenance and the wishes that the present rules give it. rec may be nil.
func (u *upstream) ruled(rec *registry.Record) *registry.Record {
	rules := u.rules()
	if rules == nil || rec == nil {
		return rec
	}
	if heir, ok := rules.(interface {
		Adopted(rec *registry.Record) *registry.Record
	}); ok {
		rec = heir.Adopted(rec)
	}
	if u.keeper != nil && u.keeper.Keeps(rec) {
		return rec
	}
	if wishes := rules.WishesOf(rec); wishes != rec.Wishes {
		rec = rec.WithIndex(rec.Index)
		rec.Wishes = wishes
	}
	return rec
}

// forOtherNodes returns an entry as a peer or a leaf may get it. A reload may not have visited it
// yet, and the other node would keep the former wishes for good. e may be nil.
func (u *upstream) forOtherNodes(e *entry) *entry {
	if e != nil && u.reshaped(e) {
		if n := e.clone(); u.applyRules(n) {
			return n
		}
	}
	return e
}

// formerShapeLocked reports whether a reload has given a mirror another shape since the caller found u.
func (c *core) formerShapeLocked(u *upstream) bool {
	next := c.ups.Load().byName[u.Name]
	return u.can.Exact && next != nil && !next.sameAs(u)
}
