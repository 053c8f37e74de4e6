// Package gossip joins nodes into a cluster. An invalidation that one node
// takes reaches all nodes, and each node knows until when it has everything
// that a majority has confirmed. Package protocol decides what has to be done;
// read its package comment first. This package does it, with streams, timers,
// the cache and the disk.
//
// # Parts
//
// Each part has the files that begin with its name.
//
//   - [Node] is what callers use. Its fields are what the other parts share.
//   - driver runs the protocol's core, and has everything that only its
//     goroutine uses.
//   - dialer opens streams to members, and to the addresses in gossip.join.
//     Only the latter may lead to nodes that are not members yet.
//   - union joins another cluster when an operator says so.
//   - peers says which nodes are at the other ends of streams, and members says
//     who belongs to the cluster.
//   - mesh spreads invalidations by memberlist gossip. An invalidation that
//     arrives on it is a hint: it makes answers stale, but confirms nothing.
//   - keyring rotates the keys of gossip.secret_file on all members. Members that
//     have certificates and no such file agree on a key for the mesh over their
//     streams. Package internal/keyring holds the keys of both kinds.
//   - copies lets nodes ask each other for records, so that only the owner of a
//     key asks the registry. Copies wait beside a stream until it has room, and
//     long ones travel in pieces.
//   - lists does the same for lists of names, which travel in pages.
//   - bodies streams the large bodies to which copies of a mirror refer, with
//     package transfer.
//   - owners exchanges what the members can do for each other, from which
//     package duty chooses who owns a name.
//   - calls carries requests and answers between members, for rollouts of plugins
//     and for offering responses to their homes. An offer with a copy waits as a push does.
//   - journal gives the protocol access to the log on disk.
//
// # What a cluster costs
//
// Each node has a stream to every other, and asks on each once a second what the
// peer has. This traffic, not the invalidations, is most of the cost of a large
// cluster. It cannot be thinned out much: to be synced, a node must hear from a
// majority every few seconds, and a member that is not asked would count as failed
// and own no names.
//
// With up to 65 nodes, the origin sends a record to all others. In a larger cluster
// it sends the record to eight, and each node passes it on to eight. That misses
// about one node in three thousand, which notices the hole within a second.
//
// Each epoch that has issued a record costs a mark: about 25 bytes on each new
// stream, and 150 bytes of memory for each peer. All marks must fit into one frame,
// which holds about 1.3 million. So the members fold the
// marks of foldAt ended epochs, while all are connected,
// and keep the last 16 folds. A fold invalidates nothing on a node that has all its
// records. Any other node invalidates everything for it. A disk
// from before the oldest fold makes all members do that once, because they cannot
// tell its marks from records that they have missed.
//
// # Goroutines
//
// One goroutine runs the driver. Other goroutines send it events with
// Node.post, and functions to run with Node.onDriver. The driver never waits
// for another goroutine, and waits for the disk only when the node begins anew.
// Work that takes time runs in goroutines of its own, which report back to the
// driver.
//
// There are further goroutines: one redials members, one for each address in
// gossip.join looks for nodes there, one adds the peers of streams to the mesh,
// and one watches gossip.secret_file. Each stream has its own goroutines, and
// so has memberlist. [Node.Close] waits for all of them, except for a probe of
// memberlist that is under way.
//
// # Locks
//
// Each type that goroutines share has its own lock. Its holder does only a few
// steps in memory. Two locks are held together in one place: peers.mu is taken
// before members.mu.
package gossip
