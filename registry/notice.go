package registry

// A Notice tells caches outside of a node that answers may have changed: those
// that Selector covers.
type Notice struct {
	Selector Selector
	Mode     Mode    // of an invalidation; ModeNone: the node saw a change in a registry
	Index    uint64  // of the new answer for a single name; 0: the node does not have it
	By       *Author // of an invalidation, if Subscribe.Authors is set
	OfMirror bool    // an invalidation of responses, of which only those hear who set Subscribe.Authors
}

// An Author is who made an invalidation, as far as a node knows that.
type Author struct {
	Node  string `json:"node,omitempty"`  // "": its name is not known here
	ID    string `json:"id,omitempty"`    // of that node; "": it is this node
	Cause string `json:"cause,omitempty"` // for people: a token, a feed or a write, for example
}

// Notices are what one client hears of changes, in their order. Unlike a
// [Subscription], they do not make the node keep any entry up to date.
type Notices interface {
	// Resumed reports whether the notices go on from Subscribe.Resume. If not,
	// everything may have changed since then.
	Resumed() bool
	// Synced reports whether the node hears of all changes itself. While it may
	// lack invalidations of its cluster, its clients may lack them, too.
	Synced() bool
	// Wake has a value whenever there may be something to take.
	Wake() <-chan struct{}
	// Take appends the notices since the last call to buf, and returns them
	// with a token from which others can resume. If reset is true, some were
	// forgotten before this client took them, so everything may have changed.
	Take(buf []Notice) (notices []Notice, token string, reset bool)
	// Close ends the notices.
	Close()
}
