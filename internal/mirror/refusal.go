package mirror

import (
	"errors"
	"sync/atomic"
	"time"
)

// RefusalLasts is how long a refusal is reported. It lapses, because a node may have no
// reason to ask the origin again.
const RefusalLasts = 30 * time.Second

// ErrMembersRefused is what a leaf reports while the origin refuses the requests that the members make for it.
var ErrMembersRefused = errors.New("the origin refuses the members' credential with status 401")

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

// Holds reports whether the origin has lately refused the credential, and has not accepted it since.
func (r *Refusal) Holds() bool {
	at := r.at.Load()
	return at != nil && time.Since(*at) < RefusalLasts
}
