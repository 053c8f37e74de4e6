// Package ownership decides which node fetches, watches and follows for the others.
//
// Each member of a cluster announces what it has and what it can do: an
// [Announcement]. [Choose] turns the announcements into a [Table], which says
// who owns a name and who reads a feed. It is a pure function, so all nodes
// that have heard the same agree, and a simulator can run it.
//
// Nodes may disagree for a moment, or for as long as a part of the network is
// cut. So nobody takes the table's word that a name is watched. A node that
// holds a name sends its owner a [Request], and relies on the owner only after
// the [Reply], which grants a [WatchLease]. That ends when the owner announces another
// [Capability.Term], or is no longer heard.
package ownership
