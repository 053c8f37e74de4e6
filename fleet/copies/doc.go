// Package copies carries data between a leaf and its parent: the registries that the leaf
// learns, its questions for records and lists, the answers, and pushes.
//
// A [Leaf] gathers the questions of its cache into frames. A [Parent] has its cache prepare
// each answer, takes a stamp of package lease, and only then reads the answers and sends them.
// The stamp tells the leaf which invalidations they consider.
//
// No wall clock is used. Each frame of questions says when the leaf sent it, and the parent
// notes when it came. With this anchor the parent gives all times by the leaf's clock, earlier
// than they were by the time on the way.
//
// A parent keeps for a connection at most [Window] questions, a bounded set of changes to
// push, and a Bloom filter of the names that the leaf has asked for. It also streams the large
// bodies to which answers refer (bodies.go), and responses that a mirror does not store (own.go), with
// package transfer. It runs no goroutine for a connection that has nothing to send.
//
// Short answers overtake long ones, and those for which a client waits overtake the rest
// (parent_lanes.go). A long record travels as its difference to the one that the leaf was last
// sent (difference.go). A leaf that lacks that one says so, and asks for the whole record.
//
// # A lookup on a leaf
//
// A leaf has the same cache as a member, but its registries are descriptions without an
// adapter (cache.Inherited).
//
//  1. A fetch asks the parent instead of a registry.
//  2. The parent looks the name up as for a client, so the question goes on to the owner,
//     or to its own parent.
//  3. The parent sends the stamp, the entry's own windows, and the time at which the
//     registry confirmed the entry.
//  4. The leaf turns the stamp into a position, and so knows which of its invalidations
//     cover the answer. It does not judge empty answers or TTLs again.
//  5. The parent pushes later changes of the name. The invalidation of a change reaches
//     the leaf anyway, so a push only saves a question.
package copies
