package feed

import (
	"context"
	"fmt"
	"time"
)

// A Store is a registry to which a feed writes. It keeps the stamp of each name's
// last write beside the value, and compares and writes in one step. So any number of
// nodes may apply the same messages, in any order.
type Store interface {
	// Check returns why a write can never be applied.
	Check(w Write) error
	// Apply applies each write unless its name has a later one. After an error,
	// any of them may have been applied.
	Apply(ctx context.Context, writes []Write) ([]Outcome, error)
	// Overtaken reports for each write whether a later message has been applied
	// to its name.
	Overtaken(ctx context.Context, writes []Write) ([]bool, error)
	// Announce tells other writers of the feed, so that they take part in the order. A
	// [Writer] calls it often, also while there are no messages.
	Announce(ctx context.Context)
}

// A Write sets or deletes the value of a name.
type Write struct {
	Name   string
	Delete bool
	Value  []byte
	TTL    time.Duration // 0: the value stays
	Stamp  Stamp
}

// An Outcome says what became of a write.
type Outcome int

// The outcomes of a write.
const (
	Current Outcome = iota // it is the last write of its name, applied now or before
	Older                  // its name has a later write
	TooOld                 // the store has forgotten later writes, and one may have been of its name
)

// A Stamp orders the writes of a name. All stamps have the same number of decimal
// digits, so they compare as texts. The numbers of Lua, in which Redis compares them,
// would round away the nanoseconds.
type Stamp string

// NewStamp returns the stamp of a message: 19 digits of nanoseconds since 1970, and 21
// of its position. These decide between equal times, alike on each node and in each replay.
func NewStamp(at time.Time, partition int32, offset int64) Stamp {
	return Stamp(fmt.Sprintf("%019d%06d%015d", at.UnixNano(), partition%1e6, offset%1e15))
}
