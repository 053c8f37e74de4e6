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
// push, and a Bloom filter of the names that the leaf has asked for. It runs no goroutine for
// a connection that has nothing to send.
package copies
