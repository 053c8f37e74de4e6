package cache

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The records of a mirror are HTTP responses, see [registry.Capabilities]. So its upstream must say who may
// share an entry, and which rules apply to it.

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
	rules := u.rules()
	return rules != nil && rules.Proves(mirror.WithRelayed(ctx, q.Name, q.Headers), q.Name)
}

// needsClient reports whether a name hides a part of its request, so that the node cannot
// fetch it by itself.
func (u *upstream) needsClient(name string) bool {
	return u.Kind == registry.KindResponse && mirror.NeedsTicket(name)
}

// naming returns the options by which a mirror names requests. It is nil on a leaf.
func (u *upstream) naming() *mirror.Options {
	if u.Origin != nil {
		return u.Origin.Naming()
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

// confidential reports whether the record of a name may hold secrets, and so is erased as soon
// as it is too old to be served.
func (u *upstream) confidential(name string, rec *registry.Record) bool {
	switch u.Kind {
	case registry.KindService, registry.KindAgent, registry.KindMCP, registry.KindTools:
		return false
	case registry.KindResponse:
		return u.personal(name) || mirror.IsConfidential(rec)
	}
	return true
}

// silenceTimeout is [health.SilenceTimeout] for the timeout of u.
func (u *upstream) silenceTimeout() time.Duration { return health.SilenceTimeout(u.Timeout) }

// lacksBody reports whether a record refers to a body that is no whole file here. rec may be nil.
func (u *upstream) lacksBody(rec *registry.Record) bool {
	id := mirror.BodyOf(rec).ID
	return id != "" && u.mirror != nil && !u.mirror.bodies.Has(rec.Key, id)
}

// isReplicated reports whether the members keep the entries of u for each other. u may be nil.
func (u *upstream) isReplicated() bool { return u != nil && u.mirror != nil && !u.private() }

// travels reports whether a record, which may be nil, is one for the replicas.
func (u *upstream) travels(rec *registry.Record) bool {
	if !u.isReplicated() || rec == nil || staysInMemory(rec) {
		return false
	}
	return !rec.Wishes.NoStore && !u.local(rec.Key.Name) && !mirror.IsPut(rec.Key.Name)
}

// grantToPeer is the other end of askLedger. ok is false if the question is no claim.
func (u *upstream) grantToPeer(a registry.Ask) (answer registry.OriginFailure, ok bool) {
	if _, isClaim := mirror.ClaimedName(a.Name); !isClaim || a.Headers == "" {
		return answer, false
	}
	return registry.OriginFailure{Status: int(u.grant(mirror.RelayedCommand(a.Headers).Claim))}, true
}

func (u *upstream) grant(c mirror.Claim) mirror.Grant {
	if u.Origin != nil {
		return u.Origin.Grant(c)
	}
	return 0
}

// notePurgeLocked follows an invalidation. A hard one ends the trace of its name or URL, and the note of its credential.
func (u *upstream) notePurgeLocked(s registry.Selector, m registry.Mode) {
	ms := u.mirror
	if ms == nil || m != registry.ModeHard || s.Host != "" { // a trace also stands for the copies of other hosts
		return
	}
	if s.Tag != "" {
		ms.forgetCredentialLocked(u.Name, s.Tag)
		return
	}
	ms.endTraceLocked(u.Name, cmp.Or(s.Key.Name, s.Prefix))
}

// Rules are the settings of a mirror that set the windows of its responses.
type Rules interface {
	// DirectivesOf returns the cache directives that a response would have if it were fetched under these rules.
	DirectivesOf(rec *registry.Record) registry.Freshness
	// Disowns reports whether a former login of the node has fetched a response. Each hit calls it.
	Disowns(rec *registry.Record) bool
	// Adopted is [mirror.Options.Adopted].
	Adopted(rec *registry.Record) *registry.Record
	// Proves is [mirror.Options.Proves].
	Proves(ctx context.Context, name string) bool
	// MayBeList is [mirror.Options.MayBeList].
	MayBeList(name string) bool
}

// rules returns those of a mirror's source, or what a leaf has learned of them, or nil.
func (u *upstream) rules() Rules {
	if u.Origin != nil {
		return u.Origin
	}
	return u.Rules
}

// applyRules gives a response from before a change of the rules the cache directives that follow from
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

// ruled returns a record with the provenance and the cache directives that the present rules give it. rec may be nil.
func (u *upstream) ruled(rec *registry.Record) *registry.Record {
	rules := u.rules()
	if rules == nil || rec == nil {
		return rec
	}
	rec = rules.Adopted(rec)
	if u.Origin != nil && u.Origin.Keeps(rec) {
		return rec
	}
	if directives := rules.DirectivesOf(rec); directives != rec.Wishes {
		rec = rec.WithIndex(rec.Index)
		rec.Wishes = directives
	}
	return rec
}

// forOtherNodes returns an entry as a peer or a leaf may get it. A reload may not have visited it
// yet, and the other node would keep the former cache directives for good. e may be nil.
func (u *upstream) forOtherNodes(e *entry) *entry {
	if e != nil && u.reshaped(e) {
		if n := e.clone(); u.applyRules(n) {
			return n
		}
	}
	return e
}

// goesOnAfter reports whether a lookup asks another registry of the same kind when u is down.
func (us *upstreams) goesOnAfter(u *upstream) bool {
	at := slices.Index(us.order, u)
	if at < 0 || u.OnDown == ondown.Fail || u.Kind == registry.KindResponse {
		return false
	}
	return slices.ContainsFunc(us.order[at+1:], func(next *upstream) bool { return next.Kind == u.Kind })
}

// storedShape returns the shape as the disk has it. A mirror's has a suffix that releases before 0.9 do not write. So their
// responses, which have no audience, count as those of another shape, and are revalidated before their next hit.
func (u *upstream) storedShape() string {
	if u.can.Exact {
		return u.shape + "+audience"
	}
	return u.shape
}

func (u *upstream) hasStoredShape(stored string) bool {
	return stored == u.storedShape() || !u.can.Exact && u.hasShape(stored)
}

// tellOfSilence returns the headers of a search for copies. That goes to all members when the first client
// has waited in vain, so it spares each of them the same wait.
func (u *upstream) tellOfSilence(relayed string, now time.Duration) string {
	if u.health.Silence.Length(now) < silence.DefaultTimeout {
		return relayed
	}
	return mirror.WithSilence(relayed)
}

// hearOfSilence takes the headers of a peer's search.
func (u *upstream) hearOfSilence(relayed string, now time.Duration) {
	if mirror.TellsOfSilence(relayed) {
		u.health.Silence.Hint(now, silence.DefaultTimeout)
	}
}
