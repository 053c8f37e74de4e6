package core

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A Frame is a message between a leaf and its parent. Nobody changes one that was sent.
type Frame interface{ kind() byte }

// A Wire is one end of a connection. It delivers frames in order, or ends. Its methods
// do not call this package.
type Wire interface {
	Send(f Frame)
	// HasRoom reports whether few frames wait to be sent.
	HasRoom() bool
	Close(reason error)
}

// These frames go up.
type (
	// A Hello is the first frame of a leaf, and its answer to [Again].
	Hello struct{ Marks Marks }

	// A Heartbeat asks for a [Grant], which echoes its number as a nonce.
	Heartbeat struct{ Number uint64 }

	// A Request asks the parent to issue an invalidation. The parent sends [Taken], and
	// an [Answer] when a majority has the invalidation.
	Request struct {
		Number uint64
		Raw    []byte
	}

	// A Wait asks for another [Answer], when an invalidation that was taken on this
	// connection has reached a level.
	Wait struct {
		Number uint64
		Level  registry.Level
		ID     string
	}

	// An Introduction follows the first [Hello]. Until it has come, the leaf's ticket is 0, which no answer settles.
	Introduction struct{ Ticket Ticket }

	// Present answers a [RollCall]: the leaf has the records on its disk. The tally is about its own leaves.
	Present struct{ Tally Tally }

	// A Resignation says that the leaf has given up its lease, and has passed none on.
	Resignation struct{}
)

// These frames go down.
type (
	// A Welcome answers a [Hello]. The records that the leaf lacks follow it.
	Welcome struct {
		Raise registry.Mode // the leaf invalidates everything with this mode
		Adopt *Marks        // the records that this replaces; nil: none
		Ahead []Mark        // the leaf's records that the parent lacks
		// Ledger says what the hard ones among the replaced records have covered.
		Ledger Ledger
	}

	// Again says that the parent's marks have changed by other means than new records.
	Again struct{}

	// Records are invalidations. One without selectors only fills its place in the marks.
	Records struct{ List []protocol.Record }

	// A Grant has the parent's [Standing] as durations from when it was sent.
	Grant struct {
		Heartbeat        uint64
		Age, Left, Lease time.Duration // all 0: the parent has no lease
	}

	// A RollCall follows records, and asks the leaf to confirm them with [Present].
	RollCall struct{}

	// Taken says that the parent has applied a [Request] under an id of its own.
	Taken struct {
		Number uint64
		ID     string
	}

	// An Answer ends a [Request] or a [Wait].
	Answer struct {
		Number       uint64
		Outcome      Outcome
		Reason       string // unless the level was reached
		Confirmation registry.Confirmation
	}
)

// An Outcome says how a [Request] or a [Wait] has ended.
type Outcome uint8

// These are the outcomes.
const (
	Reached Outcome = iota
	Refused         // for good
	Busy            // the leaf asks again later
)

// The kinds of frames are in the range that package link leaves to this protocol.
const (
	kindHello = iota + 32
	kindHeartbeat
	kindRequest
	kindWait
	kindWelcome
	kindAgain
	kindRecords
	kindGrant
	kindTaken
	kindAnswer
)

const (
	kindIntroduction = iota + 48
	kindRollCall
	kindPresent
	kindResignation
)

func (Introduction) kind() byte { return kindIntroduction }
func (RollCall) kind() byte     { return kindRollCall }
func (Present) kind() byte      { return kindPresent }
func (Resignation) kind() byte  { return kindResignation }

func (Hello) kind() byte     { return kindHello }
func (Heartbeat) kind() byte { return kindHeartbeat }
func (Request) kind() byte   { return kindRequest }
func (Wait) kind() byte      { return kindWait }
func (Welcome) kind() byte   { return kindWelcome }
func (Again) kind() byte     { return kindAgain }
func (Records) kind() byte   { return kindRecords }
func (Grant) kind() byte     { return kindGrant }
func (Taken) kind() byte     { return kindTaken }
func (Answer) kind() byte    { return kindAnswer }
