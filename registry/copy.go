package registry

import "time"

// A Copy is an entry that one node sends to another. The entry's Mode is the
// strictest one among the invalidations that cover it on the sender. Its Began
// and Verified are not set.
type Copy struct {
	Entry
	Age   time.Duration // since the registry last confirmed it
	Fresh bool          // whether it is fresh on the sender
	// HeldFor is for how long the sender has had a copy of the key; 0: it does not say.
	HeldFor time.Duration
	// Failure is all that a peer tells if it has no copy, because the origin has failed.
	Failure OriginFailure
	// Provisional says that the registry gave the same answer after an
	// invalidation as before, so that the sender will soon ask again.
	Provisional bool
	// Proved says that the copy is an absence which the sender's watch of all names proves.
	// Age is then that of the watch's last sign of life.
	Proved bool
	From   string // the name of the node that sent it; the receiver sets it
	// At is a time of this process, at or before which Age was measured. It is not
	// sent. The zero time stands for the present.
	At time.Time
}

// CurrentAge returns the age of the copy by now, however long its holder was held up.
func (c *Copy) CurrentAge() time.Duration {
	if c.At.IsZero() {
		return c.Age
	}
	return c.Age + time.Since(c.At)
}

// A PeerCopy is the copy of one peer.
type PeerCopy struct {
	Name string // of the peer
	Copy
}

// An Ask is a question for a Copy.
type Ask struct {
	Key
	Owner   Key           // the owner of this key is asked
	Source  string        // fingerprint of the registry's configuration; only a node with the same one answers
	Younger time.Duration // the copy must be younger than this; below 0: any fresh copy will do
	Any     bool          // a copy of any peer will do, even a stale one
	Headers string        // those of the request to a mirror that the name lacks; "": none

	// Withdrawn, with Any, says that the origin of a mirror has withdrawn the response to the
	// request that Headers describe. A peer answers whatever its fingerprint is, and under its
	// own name for the request. A copy without a record stands for a fetch that is under way.
	ImplicitPurge bool

	// Brief, with Any, says that the copy of a response will not be served, and so needs no body.
	Brief bool

	// OwnerOnly, with Any, says that only the owner need be asked. It is not sent.
	OwnerOnly bool

	// Replica asks for the response that a member has under this very name, in memory or on disk. The member fetches nothing.
	Replica bool
	// Member, unless it is 0, is the only one that is asked, or that gets a push. It is not sent.
	Member uint64
}

// Suits reports whether a copy is what a asks for.
func (c *Copy) Suits(a Ask) bool {
	return a.Any || c.Fresh && (a.Younger < 0 || c.Age < a.Younger)
}

// Negotiates reports whether a asks for the newest response that fits the request in Headers,
// whatever its name is.
func (a Ask) Negotiates() bool { return a.Any && a.Headers != "" && !a.ImplicitPurge }

// An OriginFailure is the answer of a mirror's origin that cannot serve just now. Status 0 says that there is none.
type OriginFailure struct {
	Status     int
	RetryAfter time.Duration
}
