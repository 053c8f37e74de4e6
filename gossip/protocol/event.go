package protocol

// Time is in nanoseconds, by a clock that never goes back and continues while
// the node is suspended. It is greater than 0.
type Time int64

// Common durations.
const (
	Millisecond Time = 1e6
	Second      Time = 1e9
	Forever     Time = 1<<63 - 1
)

// A Conn is the number of a stream to a peer. Numbers begin at 1 and are not
// reused.
type Conn uint64

// An Event is something that happened to the node, and that its core must know.
type Event interface{ event() }

type (
	// Tick comes every 10 to 20 ms, and every 100 to 120 ms while the core rests.
	Tick struct{}

	// Connected comes when a stream is up and its peer has said hello.
	Connected struct {
		Conn     Conn
		Peer     Hello
		Dialed   bool     // this node dialed the peer
		Redialed bool     // it dialed the address of a member, and not one at which it looks for a cluster
		Unsought bool     // this node looks for its cluster elsewhere, so the peer's is not that one
		Ordered  bool     // an operator has told this node to unite with the peer's cluster
		Number   uint64   // the number of the hello that the node which dialed said on this stream
		Keys     []NodeID // the ids of the keys that both ends have; empty: this node uses no keys
	}

	// Disconnected says that nothing more will arrive on a stream.
	Disconnected struct{ Conn Conn }

	// Overflowed says that frames to a peer were dropped.
	Overflowed struct{ Conn Conn }

	// Received brings a frame from a peer. Frames of one stream come in the
	// order in which the peer sent them.
	Received struct {
		Conn  Conn
		Frame Frame
	}

	// Shown brings a hint that a record of another node exists. Whoever said so
	// need not be a known peer, so the core only tries to pull the record.
	Shown struct{ ID RecordID }

	// Issued brings records to which this node's journal has given their ids.
	// Durable says whether they are on disk.
	Issued struct {
		Records []Record
		Durable bool
	}

	// Logged says that records are on disk: those of a Log effect, or records
	// that this node issued before they were durable.
	Logged struct{ Records []RecordID }

	// Raised says that the adoptions of a Raise effect are on disk.
	Raised struct{ Adopted []Adoption }

	// Truncated says that the journal has truncated an epoch, whose records now
	// begin at Start. Hard is as in Mark.
	Truncated struct {
		EpochID
		Start, Hard uint64
	}

	// Await asks for a Reached effect once a record has reached a level.
	Await struct {
		Token uint64
		ID    RecordID
		Level Level
	}

	// Unawait withdraws the Awaits with these tokens: nobody waits for the
	// answers any more.
	Unawait struct{ Tokens []uint64 }

	// Searched says how the search for a cluster goes. All says whether every
	// address at which this node looks is connected. Refused says that a node
	// answers at one of them, but does not let this node in, or is not let in by
	// this node. Silent is at how many of the addresses that it was given it has
	// met nobody. Seeking says that it and its fellow members answer at no more
	// than half of these addresses.
	Searched struct {
		All, Refused, Seeking bool
		Silent                int
	}

	// Show asks the core to send a peer what this node has logged since the
	// last state. The caller needs that before it sends something that is valid
	// only together with those records.
	Show struct{ Conn Conn }

	// Moved says that peers reach this node at another address from now on.
	Moved struct{ Address string }

	// Forget removes a dead member. The caller vouches that the member is gone.
	Forget struct{ Node NodeID }

	// Expel removes a member for ever, even if it is alive, and bars the keys
	// that it knows.
	Expel struct {
		Node NodeID
		Keys []NodeID // the ids of the keys to bar
	}

	// Leave ends the membership. This node must not issue records after it.
	Leave struct {
		UnlessLast bool // the last member stays, so that the cluster can resume from its disk
	}

	// Stop ends the core of a node that stays a member. The members of the last Save
	// or Log must be on disk.
	Stop struct{}
)

func (Tick) event()         {}
func (Connected) event()    {}
func (Disconnected) event() {}
func (Overflowed) event()   {}
func (Received) event()     {}
func (Shown) event()        {}
func (Issued) event()       {}
func (Logged) event()       {}
func (Raised) event()       {}
func (Truncated) event()    {}
func (Await) event()        {}
func (Unawait) event()      {}
func (Searched) event()     {}
func (Show) event()         {}
func (Moved) event()        {}
func (Forget) event()       {}
func (Expel) event()        {}
func (Leave) event()        {}
func (Stop) event()         {}

// An Effect is something that the caller has to do at once, in the order in
// which Step returned the effects. The caller must not change anything in it.
type Effect interface{ effect() }

type (
	// Send sends a frame. If the caller drops the frame, it reports Overflowed.
	Send struct {
		Conn  Conn
		Frame Frame
	}

	// Close ends a stream, after sending the frames that were queued on it.
	Close struct {
		Conn   Conn
		Reason Reason
		ByPeer bool // the peer refused the stream, for Reason
	}

	// Gossip also spreads a record outside of the streams, without a guarantee
	// that it arrives.
	Gossip struct{ Record Record }

	// Log applies records at once and then writes them to disk, together with
	// the members if there are any. The caller reports Logged when that is
	// done. With [Config.CheckpointAt], a [Checkpoint] invalidates nothing.
	Log struct {
		Records []Record
		Members []Member
	}

	// Serve answers a Pull. The caller reads records of the range from the
	// journal, at most Most of them, and sends them as Pulled. The Range of
	// Pulled is the part for which the answer is complete.
	Serve struct {
		Conn Conn
		EpochID
		Range
		Most int
	}

	// Raise invalidates everything that was fetched before now. Then the caller
	// notes on disk that this replaces the records in Adopt, and reports
	// Raised.
	Raise struct {
		Mode  Mode
		Adopt []Adoption
	}

	// Synced says until when the node may report itself as synced, unless
	// another Synced follows. 0 means that it is not synced.
	Synced struct{ Until Time }

	// Reached answers an Await.
	Reached struct {
		Token uint64
		Confirmation
	}

	// Delayed says that a peer has logged a record of this node, and how long
	// that took after the record was sent.
	Delayed struct {
		Peer NodeID
		By   Time
	}

	// Truncate deletes the records below Below from the journal. Every member
	// has them.
	Truncate struct {
		EpochID
		Below uint64
	}

	// Drop deletes epochs from the journal, with their marks, unless it has records
	// above Upto. Logged checkpoints stand for them. From now on, a peer's copy is valid
	// only if the peer has logged the checkpoints among the marks of Past.
	Drop struct {
		Epochs []Adoption
		Past   Past
	}

	// Save writes the members to disk. Nothing waits for that.
	Save struct{ Members []Member }

	// Issue has the journal issue the record of a member's change. The caller
	// then reports Issued.
	Issue struct{ Change Member }

	// Renew makes the node begin anew with another core. With Identity the node
	// takes another id and forgets the members. Otherwise it only takes another
	// epoch.
	Renew struct {
		Identity bool
		Reason   Reason
	}

	// Left says that leaving has ended. Done is false if the node is still a
	// member.
	Left struct {
		Done bool
		Last bool // it stays because it is the last member
	}
)

// An Adoption says that everything was raised in place of an epoch's records up
// to Upto, or that a [Checkpoint] stands for them.
type Adoption struct {
	EpochID
	Upto uint64
	Hard uint64 // the greatest of these sequences that may belong to a hard invalidation
}

func (Send) effect()     {}
func (Close) effect()    {}
func (Gossip) effect()   {}
func (Log) effect()      {}
func (Serve) effect()    {}
func (Raise) effect()    {}
func (Synced) effect()   {}
func (Reached) effect()  {}
func (Delayed) effect()  {}
func (Truncate) effect() {}
func (Drop) effect()     {}
func (Save) effect()     {}
func (Issue) effect()    {}
func (Renew) effect()    {}
func (Left) effect()     {}
