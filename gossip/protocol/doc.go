// Package protocol is the core of the cluster. It decides which records a node
// sends, requests and confirms, who is a member, and until when the node may
// report itself as synced. [Core] is a step function that takes events and
// returns effects. It has no clocks, sockets, disks or goroutines: its caller,
// package gossip or a simulator, owns those.
//
// # Records
//
// A record is an invalidation or a change of a member. The node that issues a
// record is its origin. A record is named by its origin, the origin's epoch and
// a sequence. An epoch is one life of a node. A node draws a new epoch when its
// process starts, and also when it begins anew in the running process, because
// its disk was replaced, copied or set back. Sequences count from 1 without
// gaps, so a node notices which records it lacks as soon as it learns of a
// later one. Such a gap is a hole. The node requests the missing records, first
// from the origin and then from other nodes.
//
// Nodes send each other states, which show what they have logged, that is,
// written to disk. From states an origin learns who has confirmed its records,
// and every node learns what it lacks. Records that no peer can send now are
// set aside until one shows them. If no member can ever send a record again,
// the node invalidates everything in its place. The code calls this to raise
// everything.
//
// A hint says outside of the streams that a record exists. It proves nothing,
// so it starts a pull and never leads to a raise.
//
// # Checkpoints
//
// A mark says what a node has logged of an epoch, so each start adds one. When
// many epochs have ended and every member has all their records, one member makes a
// checkpoint: a record that names them. A node that lacks any of those records raises
// everything when it gets the checkpoint. So whoever has the checkpoint needs none of them,
// and a node that has logged it drops their marks and shows the checkpoint's instead.
//
// Checkpoints travel as other records do, and nobody has to agree on them. While a node
// keeps a checkpoint, it ignores the marks that the checkpoint names, which an old disk may
// bring back. Old checkpoints are folded in turn. A still older disk brings marks that
// look new, which costs a raise and breaks no promise.
//
// # Synced
//
// A state may carry a heartbeat, which is a nonce that the receiver echoes in its
// next state. A node that receives the echo of its own heartbeat knows that the
// peer sent this state after the heartbeat, so the state shows everything that the
// peer had logged when the heartbeat was sent. Once the node has all of that too,
// it has reached the peer as of that moment.
//
// A node is synced while it has reached a majority as of less than
// reachWindow ago. It then has every record that a majority had confirmed by
// that moment, because two majorities share a member. After a majority has
// confirmed a record, its origin waits for fenceAfter, which is longer. From
// then on no node without the record is synced. Such a node is fenced. Holes
// as such do not count against synced, so one sick member costs only itself.
//
// # Absent members
//
// The origin need not wait for fenceAfter if that time has passed already. A node
// finds a member absent if it has got no heartbeat from the member for fenceAfter. By
// then its answers to earlier heartbeats have expired, and each later answer shows
// what it has logged now. So it cannot help the member to be synced without any
// record that it has now. It says that in a [Fence] when it confirms a record. The
// statement stays true, whenever it arrives and whatever the member does later.
// Once a majority has made it, the member is fenced, because each majority that
// the member could reach contains one of these nodes.
//
// For the absent member, that is as if the majority had confirmed the record
// fenceAfter earlier. Two things could make a difference, and both start the count
// again. After a start, a node does not know which heartbeats it answered before. And
// after a change of the members, the absent one may be synced by a node that has
// just left, or that has just entered without the record.
//
// Silence towards the origin alone proves nothing.
// Without fences of a majority, the origin waits for fenceAfter with each record.
//
// A member that stops cleanly gives up being synced, and then sends a [Goodbye]. No
// earlier answer can make it synced after that, so the receiver finds it absent at
// once. Fences of a majority are still needed, because the member may be back already,
// and its first heartbeat ends the absence. The leases of
// the member's leaves run on, so [Contacts] ignore it too.
//
// # Members
//
// A member is out once it has left, or was forgotten or expelled. A majority is
// more than half of all members that are not out. So dead members count until
// somebody forgets them. Members that have not entered yet count in the total,
// but their confirmations do not. A node enters once a majority of the members
// that it was shown have logged its entry, and it has what they had logged by
// then. So every majority that forms without the newcomer contains a member
// that knows of it. When nodes of one cluster meet, they merge their lists of
// members. Nodes that wait for others to begin a cluster introduce their peers to
// each other, so all meet even if they know only one address.
//
// The core forgets no member for its silence. But it names one at whose address a
// new member has entered, see [Core.Replaced]. A known member that moves replaces
// nobody. [Core.Predecessors] says when the next member may be replaced.
//
// A member that is out because another node said so may not know that yet, and
// may still be synced. [LevelAll] waits for such a member until a majority
// knows that it is out, and for fenceAfter more.
//
// Members that leave together take turns. Each hands its records to a majority
// of the others before it is out. Old rows of members that are out are replaced
// by one row, the floor.
//
// An expelled member stays out for ever. The keys that it knows are barred
// first: a node that has no other key is let in only if it is a member already,
// so the expelled node cannot come back as a new one. For one id, being
// expelled or barred wins over everything else that is said of it. So the order
// in which nodes hear of these changes does not matter.
//
// # Clusters
//
// Two lists are of one cluster if they have a member or the cluster's own row in
// common. A node takes the list of another cluster only if it has none or its own
// is still forming, and only from a node at which it looks for its cluster. So
// nodes that were started together and have begun two clusters end up in one.
// A node that is still entering neither takes a second list nor keeps a cluster forming.
// A cluster is established once its members have found each other at most of the
// addresses at which they look, or after formFor. From then on only an operator's
// order makes a member take such a list. Even then it hangs up if the dead members
// of an unsynced cluster would take the majority from the other.
//
// # Files
//
//	core.go               Core.Step, and the timeouts and limits: reachWindow is how long a node stays synced
//	event.go              events and effects
//	frame.go, wire*.go    the protocol's version and frames; their binary form
//	record*.go, epoch.go  how records are issued, spread and pulled
//	checkpoint*.go        folds ended epochs
//	peer*.go              streams to other nodes
//	member*.go            entering, leaving, forgetting, expelling; forming a cluster
//	synced.go             whether a node is synced, by the limits in core.go
//	confirm.go, tally.go  levels of confirmation; who has confirmed what
//	fence.go, goodbye.go  absent members
//	starved.go            nodes that lack the processor
package protocol
