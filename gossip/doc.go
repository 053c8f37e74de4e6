// Package gossip joins nodes into a cluster. An invalidation that one member
// takes reaches all, and each knows until when it has everything that a majority
// has confirmed. Members also share what they fetch, so that a registry is asked once.
//
// # The model
//
// Each member has a log on disk, and a gRPC stream to every other member. A
// record of the log is an invalidation or a change of the members. There is no
// leader and no common order: a node numbers its own records within an epoch,
// which is one life of that node, so the others can tell which ones they lack.
//
// The cache applies and logs an invalidation, and then calls [Node.Publish]. The
// record goes out on the streams. Each receiver applies it to its cache, logs it,
// and then says so. [Node.Await] counts these confirmations. Memberlist carries the
// invalidation too, but only as a hint, which makes answers stale and confirms nothing.
//
// Once a second, each member asks every other what it has logged, and fetches what it
// lacks. It is synced while it has all that a majority had a few seconds ago, see
// [Node.Synced]. So one that is cut off soon knows that it may lack invalidations, and
// an origin need wait for it no longer than that. If nobody can send a missing record
// any more, the member invalidates everything in its place.
//
// Records of the cache, called copies here, are not logged, and only the responses of
// mirrors have replicas. Members announce which registries they reach and watch, and
// package ownership chooses from that one owner for each name. The others ask the owner,
// see [Node.Fetch]. A copy counts as fetched just before the first invalidation that its
// sender had not logged, so it cannot undo one. Lists of names, large bodies and the
// offers of responses to their replicas travel on the same streams.
//
// # The code
//
// Package protocol decides about records, members and being synced. It is a step
// function without clocks, sockets or disks, and its comment has the argument. This
// package carries out its effects on the streams of package transport, the cache
// ([Local]), the disk ([Log]) and the leaves ([Follower]). [Node] is what callers use.
// Only the addresses in gossip.join may lead to nodes that are not members yet.
//
// Other goroutines send the driver events with Node.post, and functions with
// Node.onDriver. It never waits for them, and for the disk only when a life
// begins. What takes time runs in a goroutine of its own, which reports back.
// Each shared type has its own lock, held for a few steps in memory. Only
// peers.mu and members.mu are held together, in that order.
//
// # What a cluster costs
//
// The question of each second, not the invalidations, is most of the cost of a large
// cluster. It cannot be thinned out much: a member that is not asked would count as
// failed, and own no names. With up to 65 nodes, the origin sends a record to all
// others. In a larger cluster, each node passes it on to eight, and the few that this
// misses notice within a second.
//
// Each epoch that has issued a record costs a mark: about 25 bytes on each new
// stream, and 150 bytes of memory for each peer. So the members fold the marks of
// checkpointAt ended epochs into one checkpoint while all are connected, and keep the last 16
// checkpoints. A checkpoint invalidates everything on a node that lacks one of its records. A disk
// from before the oldest checkpoint makes all members do that once, because they cannot
// tell its marks from records that they have missed.
//
// # Files
//
//	node.go, options.go, check.go                the Node, settings and their checks
//	confirm.go, follower.go, journal.go          publishes and awaits invalidations; tells leaves; the log
//	driver*.go                                   runs the protocol, with all that only its goroutine uses
//	driver_synced.go, driver_advice*.go          says why a node is not synced; package protocol decides that
//	driver_forget.go, driver_silence.go          forgets replaced and silent members
//	dialer*.go, address.go, probe.go             dials members and gossip.join; this node's address
//	streams.go, peers.go, members.go             streams, who is at their other ends, who is a member
//	union.go, leave.go, expel.go                 joins two clusters, leaves, expels
//	refusals.go, outdated.go                     nodes that are kept out, also for an old release
//	memberlist*.go                               that library: failure detection, its timeouts, a second path
//	keyring*.go, driver_key.go                   rotates the keys of gossip.secret_file; the agreed key
//	owners*.go                                   which member owns a name
//	copies*.go, driver_copies*.go                asks an owner for a copy, with the timeouts
//	lists*.go, bodies.go, replicas.go, calls.go  lists of names, large bodies, offers to replicas, other calls
//	status*.go, delays.go                        members' states, faults, delays of invalidations
package gossip
