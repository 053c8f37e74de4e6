package cache

import (
	"errors"

	"github.com/edgecache/edgecache/registry"
)

// A cache in between answers without one of its registries if that is down and it
// holds nothing of it. What such an answer lacks is not gone.

var errPartial = errors.New("a cache in between has only a partial answer, because one of its registries is down")

// outranksPartialLocked reports whether held is a whole record that may still be
// served, and differs from that of a partial reply.
func (es *entries) outranksPartialLocked(u *upstream, held *entry, r *reply) bool {
	if held == nil || held.rec == nil || held.partial || held.rec.Hash() == r.hash || u.reshaped(held) {
		return false
	}
	return es.survivesOutageLocked(u, held, r.received)
}

// keepWholeLocked keeps held as after a failed fetch. It loses its watch, whose
// signs of life confirm only the partial answer.
func (es *entries) keepWholeLocked(u *upstream, held *entry, r *reply) outcome {
	n := held.unconfirmed()
	n.calledStale = true
	n.failure, n.fails, n.failedAt = &registry.UpstreamError{Registry: u.Name, Err: errPartial}, held.fails+1, r.received
	n.nextTry = r.received + backoff(u.policy.Recheck, n.fails)
	u.noteAge(n, r)
	es.replaceLocked(held, n)
	return outcome{entry: n, err: n.failure, result: "failed", stored: true}
}

// notePartial notes whether e, which was made of r, may lack something. A record
// that was whole stays so when a partial answer repeats it. Nobody else may see e
// yet.
func (e *entry) notePartial(held *entry, r *reply) {
	if r.evidence.Partial && (held == nil || held.rec == nil || held.partial || held.rec.Hash() != e.rec.Hash()) {
		e.ownDoubts()
		e.partial = true
	}
}
