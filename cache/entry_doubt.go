package cache

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// If the registry gives the same answer after an invalidation as before, the
// answer may come from a server that lags behind. So the entry is provisional,
// and the registry is asked again after each of these pauses.
var provisionalPauses = [...]time.Duration{time.Second, 2 * time.Second, 4 * time.Second}

// compareHeldLocked compares n, which was just fetched, with held. It reports
// whether n is older by the registry's own revision. If held was invalidated,
// and n has the same content, it makes n provisional.
func (es *entries) compareHeldLocked(u *upstream, n, held *entry, r *reply) (older bool) {
	cmp, comparable := compareRevisions(n.rec.Revision, held.rec.Revision)
	if r.copied && n.rec.Hash() != held.rec.Hash() && es.modeOfLocked(held) == registry.ModeNone {
		cmp, comparable = n.rec.Revision.Compare(held.rec.Revision) // no change was announced, so the peer may have missed a reset
	}
	comparable = comparable && !u.reshaped(held)
	if comparable && cmp < 0 {
		if held.behindSince > 0 && r.received-held.behindSince >= u.policy.Empty.Grace {
			return false // the registry has been behind for so long that it must have been reset: believe it
		}
		return true
	}
	if r.copied {
		return false // the node that asked the registry has compared already
	}
	if u.can.Exact {
		return false // most writes leave most responses below their prefixes as they are
	}
	invalidated := !r.ownChange && es.modeOfLocked(held) > registry.ModeNone
	unchanged := n.rec.Hash() == held.rec.Hash()
	if unchanged && !held.learned && (invalidated || held.provisional > 0) && !(comparable && cmp > 0) {
		step := held.provisional
		if invalidated {
			step = 0
		}
		n.onProbation(u, step)
	}
	return false
}

// onProbation makes e provisional, so that the registry is asked again after
// provisionalPauses[step]. If there is no such pause, e is believed and stays
// as it is. So it does if a watch keeps the source's own copy in step: each
// further fetch would only read that copy again, and find it older than its TTL.
func (e *entry) onProbation(u *upstream, step int) {
	if step < len(provisionalPauses) && (e.watch == nil || !e.watch.up.can.Replica) {
		e.ownDoubts()
		e.provisional = step + 1
		u.setWindows(e)
	}
}

// unconfirmed returns a copy of e without its watch, for a registry that
// answered and said something else than e.
func (e *entry) unconfirmed() *entry {
	n := e.clone()
	n.confirmed, n.by, n.watch = e.confirmedAt(), e.confirmedBy(), nil
	n.ownDoubts()
	n.failure, n.fails = nil, 0
	return n
}

// behindPause is the time between two fetches from a registry whose answers are
// older than the entry that is held.
const behindPause = time.Second

// keepNewerLocked keeps held, although the registry gave an older answer. A
// lagging server may have given it.
func (es *entries) keepNewerLocked(held *entry, out outcome, now time.Duration) outcome {
	n := held.unconfirmed()
	if n.behindSince == 0 {
		n.behindSince = max(now, 1)
	}
	n.nextTry = now + behindPause
	es.replaceLocked(held, n)
	out.entry, out.result, out.stored = n, "kept", true
	return out
}

// mustConfirmLocked reports whether an empty or missing answer must be
// repeated, as Policy.Empty says, before it replaces held.
func (es *entries) mustConfirmLocked(u *upstream, held *entry, now time.Duration) bool {
	if held == nil || held.rec == nil || len(held.rec.Instances) == 0 || u.can.PushEmpty {
		return false
	}
	// Whoever sent such an invalidation knew of a change, and the registry has
	// answered since.
	if held.deleted || es.modeOfLocked(held) >= registry.ModeVerify {
		return false
	}
	facts := es.factsLocked(u, held, now)
	facts.Failing = false // it has just answered
	if !u.freshness.Evaluate(facts).Servable() || facts.Ended(facts.Age) {
		return false
	}
	empty := u.policy.Empty
	return held.empties+1 < empty.Confirm || now-held.emptySince < empty.Grace && held.empties > 0 ||
		held.empties == 0 && empty.Grace > 0
}

// keepLocked keeps held, although the registry gave an empty answer, and counts
// that answer. asOf is the position before the answer was fetched.
func (es *entries) keepLocked(u *upstream, held *entry, r reply, asOf registry.Position) outcome {
	n := held.unconfirmed()
	if !u.reshaped(held) {
		n.asOf = max(held.asOf, asOf)
		n.mark.Store(uint32(es.gens.WorstModeSince(held.key, held.rec.Tags, n.asOf)))
	}
	if n.empties == 0 {
		n.emptySince = r.received
	}
	n.empties++
	n.nextTry = r.received + u.policy.Empty.pause()
	es.replaceLocked(held, n)
	return outcome{entry: n, result: "kept", stored: true, fwdStatus: 200}
}

// pause returns the time between two fetches while an empty answer has yet to
// be confirmed.
func (e Empty) pause() time.Duration {
	return max(e.Grace/time.Duration(e.Confirm), 10*time.Millisecond)
}
