package registry

import (
	"context"
	"time"
)

// A Sink takes changes and invalidations from a feed or an administrator. An
// error that matches [ErrNotDurable] means that an invalidation is applied and
// sent to the other nodes, but is not on this node's disk.
type Sink interface {
	// Invalidate applies inv, sets its id, and returns once inv is on disk. The
	// caller must set Mode and Selectors.
	Invalidate(ctx context.Context, inv *Invalidation) error
	// Upsert takes a record from a feed as if a watch had seen it.
	Upsert(ctx context.Context, rec *Record) error
}

// A Feed reports changes in a registry that nobody asked for. It is a topic of
// messages, or a registry that tells which of its names change.
//
// Follow calls apply with each batch of changes, in their order and from one
// goroutine. An empty batch is a sign of life. A feed that remembers how far it
// was read, as a topic does, moves on only when apply has returned true. If
// apply returns an error, Follow ends with it, and the next call begins with the
// same batch. Follow returns when ctx ends or when it cannot go on, and never
// returns nil before ctx ends.
type Feed interface {
	Follow(ctx context.Context, apply func(Batch) (remember bool, err error)) error
}

// A Batch is a number of changes that a feed reports together.
type Batch struct {
	// Lost says that the feed cannot tell what has changed since it was last
	// followed, for example because messages were deleted before anybody read
	// them. So everything that it is about may have changed.
	Lost      bool
	Hard      bool // with Lost: what was known before is outdated, as after a flush, see Change.Hard
	First     bool // with Lost: nobody has followed the feed before, so nothing has gone wrong
	Changes   []Change
	Skipped   int   // how many messages were left out because nobody can tell what they mean
	DataError error // why the first of them was, or why something is lost

	// Trouble says what does not work while the rest of the feed goes on, such as
	// one of several topics. It holds until the next batch.
	Trouble error

	// Ahead says that the feed is stuck, and has read these changes ahead of its place.
	// The batch is no sign of life. apply returns false if another node reads the feed.
	Ahead bool

	// Made is when the last change was made, as its writer or a broker says.
	// People see from it how far behind a feed is. Nothing is decided by it.
	Made time.Time
}

// A Change says that what a selector covers has changed in its registry. For a
// single name, Record may have the new content. Nobody has confirmed that with
// the registry, where another writer may have been faster.
type Change struct {
	Selector Selector
	Record   *Record // nil: not known; it belongs to the receiver
	Hard     bool    // the old content is known to be deleted or replaced, and must not be served again
}
