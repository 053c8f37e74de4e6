package protocol

// The version of the protocol. From LeastMinor on, nodes of one major version
// understand each other: older nodes skip what a newer minor version adds.
const (
	Major = 1
	Minor = 12

	// LeastMinor is the minor version of release 0.9. The caller refuses older nodes,
	// so a core never meets one.
	LeastMinor = 12
)

// A Hello is the first message on a stream, in both directions.
type Hello struct {
	Major, Minor uint16
	Node         NodeID
	Epoch        uint64 // the node's present epoch
	Name         string
	Address      string

	// The following fields exist since minor version 1.
	Gossip  string // host:port of the node's memberlist, see package gossip; "": it has none
	Zone    string
	Version string // the version of the node's program

	// Number rises with each hello that the node says, since minor version 4.
	// Before, it is 0.
	Number uint64
}

// A Frame is any later message on a stream.
type Frame interface{ frame() }

// Records carries new records, from their origin or from a node that passes
// them on.
type Records struct{ Records []Record }

// A State shows what the sender has logged, and proves that it is alive.
type State struct {
	Heartbeat   uint64 // the nonce, which rises with each heartbeat; 0: the sender expects no answer
	Echo        uint64 // the newest heartbeat that the sender got from the receiver
	Full        bool   // the first state on this stream, or after an overflow: Marks are complete
	Entered     bool   // the sender counts itself among the members
	Unsynced    bool   // the sender says that it is not synced
	Leaving     bool   // the sender is leaving the cluster, or waits for its turn to do so
	Frozen      bool   // the sender takes no more records, because it is leaving
	Checkpoints bool   // the sender reads checkpoints
	Marks       []Mark // those that changed since the last state on this stream
	Members     []Member
	Terms       Terms // zero: the sender has no leaves
}

// A Pull requests records of an epoch.
type Pull struct {
	EpochID
	Range
}

// A Pulled answers a Pull with the records of the range that the sender has, in
// order.
type Pulled struct {
	EpochID
	Range   // the part that this answers: the sender lacks what is not in Records
	Start   uint64
	Hard    uint64
	Records []Record
}

// An Introduction names the other nodes to which a node without a cluster is
// connected.
type Introduction struct{ Nodes []Contact }

// A Contact says where a node takes streams.
type Contact struct {
	Node    NodeID
	Address string
}

// A Fence tells an origin that the sender has logged its records up to Upto, and by
// then had got no heartbeat from the Absent members for fenceAfter, or since their [Goodbye].
type Fence struct {
	Upto   RecordID
	Absent []NodeID
}

// A Starved says that the sender has stood still lately, and may do so again.
type Starved struct {
	For Time // how long the sender counts as starved from now on
}

// A Goodbye says that the sender will never be synced again in this epoch.
type Goodbye struct {
	Members []Member // those on its disk, with which its next life begins
}

// A Seeking says whether the sender still looks for most of its cluster, see [Searched].
// Until the first one, it does not. It exists since minor version 12.
type Seeking struct{ Still bool }

// A Refused says why the sender closes the stream.
type Refused struct{ Reason Reason }

func (Records) frame()      {}
func (State) frame()        {}
func (Pull) frame()         {}
func (Pulled) frame()       {}
func (Refused) frame()      {}
func (Introduction) frame() {}
func (Fence) frame()        {}
func (Starved) frame()      {}
func (Goodbye) frame()      {}
func (Seeking) frame()      {}

// A Reason says why a stream was refused.
type Reason uint8

// The reasons are written from the view of the node that refuses: "the node" is
// its peer.
const (
	ReasonVersion   Reason = iota + 1 // the node's major version is newer
	ReasonSelf                        // both ends are one node
	ReasonDuplicate                   // another node with this id answers
	ReasonRestored                    // the node lacks what it once confirmed: its disk was restored
	ReasonReplaced                    // a newer stream to the node is in use
	ReasonProtocol                    // the node sent something that the protocol does not allow
	ReasonSilent                      // nothing arrived from the node for too long
	ReasonExpelled                    // the node was expelled
	ReasonBarred                      // the node is no member, and all its keys are barred
	ReasonNonMember                   // the node is unknown, and answers at the address of a member; never sent
	ReasonStranded                    // the node is of another cluster, and a merge could cost the majority; never sent
	ReasonForeign                     // the node is of another cluster, which this one does not look for; never sent
)

func (r Reason) String() string {
	switch r {
	case ReasonVersion:
		return "its protocol has a newer major version"
	case ReasonSelf:
		return "it is this node itself"
	case ReasonDuplicate:
		return "another node has the same id"
	case ReasonRestored:
		return "its disk was restored: it lacks records that it once confirmed"
	case ReasonReplaced:
		return "a newer stream of it is in use"
	case ReasonProtocol:
		return "it broke the protocol"
	case ReasonSilent:
		return "it does not answer"
	case ReasonExpelled:
		return "it was expelled from the cluster"
	case ReasonBarred:
		return "it is not a member, and an expelled member knew all its keys: give it a newer key"
	case ReasonNonMember:
		return "an address of a dead member is in use again, in the other cluster"
	case ReasonStranded:
		return "one of the two clusters is unsynced, and its dead members would take the majority from the other"
	case ReasonForeign:
		return "two clusters unite only by a command"
	}
	return "unknown"
}
