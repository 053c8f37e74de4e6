package cache

import (
	"net/http"
	"time"

	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/fault"
)

// A failedRequest says how the last request to a mirror's origin has failed. One URL may fail
// alone, so that does not make the origin count as down.
type failedRequest struct {
	status int           // 0: there was no answer
	cause  fault.Reason  // why there was none
	until  time.Duration // the cache time at which it lapses, because no client may ask again
}

// noteRequest notes how a call to the origin has ended.
func (m *mirrorMode) noteRequest(u *upstream, r *reply) {
	switch err := r.err; {
	case err != nil && err.Status == http.StatusUnauthorized: // the source reports that itself, see mirrorMode.refusal
		m.failed.Store(nil)
	case err != nil && err.Status != 0:
		m.failed.Store(&failedRequest{status: err.Status, until: r.received + passingLasts})
	case err != nil && err.Harmless: // the node has given up, which says nothing about the origin
	case err != nil && !err.NameOnly: // it lasts until a probe has decided whether the origin is down
		m.failed.Store(&failedRequest{cause: reasonOf(err), until: r.received + u.policy.Recheck.probeAfter() + passingLasts})
	case m.failed.Load() != nil:
		m.failed.Store(nil)
	}
}

// noteParentsRequest is noteRequest on a leaf. The parent also answers from its cache, so only a
// response that the origin has confirmed since ends a failure.
func (m *mirrorMode) noteParentsRequest(a *ask.Answer, now time.Duration) {
	switch last := m.failed.Load(); {
	case a.Failure == nil:
		if last != nil && a.Confirmed >= last.until-passingLasts {
			m.failed.CompareAndSwap(last, nil)
		}
	case a.Failure.Cause != ask.Failed && a.Failure.Cause != ask.TimedOut: // the parent has not asked
	case a.Failure.Status == http.StatusUnauthorized:
		m.failed.Store(nil)
	case a.Failure.Status != 0:
		m.failed.Store(&failedRequest{status: a.Failure.Status, until: now + passingLasts})
	default:
		m.failed.Store(&failedRequest{cause: fault.Reason{Text: "the parent has got no response; " + fault.MemberSaysWhy}, until: now + passingLasts})
	}
}

// lastFailed returns how the last request has failed, or the zero value if it has not, or long ago.
// m may be nil.
func (m *mirrorMode) lastFailed(now time.Duration) failedRequest {
	if m == nil {
		return failedRequest{}
	}
	if f := m.failed.Load(); f != nil && now < f.until {
		return *f
	}
	return failedRequest{}
}

// refusal returns an error while the origin of a mirror refuses the credential for all clients.
// m may be nil.
func (m *mirrorMode) refusal(name string) error {
	if m == nil || m.opts.Refusal == nil {
		return nil
	}
	return m.opts.Refusal(name)
}

// noteRelayed notes whether a leaf's parent has sent a response that only an outage allows it to
// serve. That ends with a response which the origin has confirmed since.
func (u *upstream) noteRelayed(r *reply) {
	a := r.parent
	inOutage := a.RetryIn > 0 || r.received-r.confirmedAt() > a.Revalidate
	switch until := time.Duration(u.old.until.Load()); {
	case a.Stale && inOutage && !r.lapsed:
		u.old.relayed.Store(true)
		u.old.until.Store(int64(r.received + passingLasts))
	case !a.Stale && r.confirmedAt() >= until-passingLasts:
		u.old.until.Store(0)
	}
}
