package mirror

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
)

// BasicChallenge asks a client for a token of the node as its password.
const BasicChallenge = `Basic realm="edgecache"`

// ErrRefused is what a node reports while the origin refuses the requests that it makes itself.
var ErrRefused = fault.Mark(fault.Credential, errors.New("the origin refuses this node's credential with status 401"))

// ErrForbidden is ErrRefused for an origin that refuses with 403.
var ErrForbidden = fault.Mark(fault.Credential, errors.New("the origin refuses this node's credential with status 403, for one path after another"))

// ErrMembersRefused is what a leaf reports while the origin refuses the requests that the members make for it.
var ErrMembersRefused = fault.Mark(fault.MembersCredential, errors.New("the origin refuses the members' credential with status 401 or 403"))

// A Refusal notes whether the origin refuses a credential. It is safe for concurrent use.
type Refusal struct{ at atomic.Pointer[time.Time] }

// Refused notes that the origin has refused the credential at a time.
func (r *Refusal) Refused(at time.Time) { r.at.Store(&at) }

// Accepted notes that the origin has accepted the credential at a time. A later refusal stays.
func (r *Refusal) Accepted(at time.Time) {
	if refused := r.at.Load(); refused != nil && !refused.After(at) {
		r.at.CompareAndSwap(refused, nil)
	}
}

// Holds reports whether the origin has refused the credential within a time, and has not accepted it since.
func (r *Refusal) Holds(within time.Duration) bool {
	at := r.at.Load()
	return at != nil && time.Since(*at) < within
}
