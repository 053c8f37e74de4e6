// Package feed applies what feeds report: topics of messages, and registries
// that tell which of their names change. See [registry.Feed]. A registry of
// millions of keys is followed in this way, and not watched name by name.
//
// In a cluster, one node follows each feed for all nodes. If that node dies or
// loses the feed, another takes over, see follower_lease.go. The cache makes an
// invalidation of each batch, which reaches every node, also one that is down
// now. Only when a majority of the nodes has the invalidation on disk does the
// feed remember its place, so no message is lost. Some may be applied twice, which
// does no harm.
//
// A feed that only invalidates compares no times. Its own order decides which of
// two messages is newer, and the registry decides what is true. New content in a
// message is only kept as the old answer until the registry confirms it, because
// another writer may have been faster.
//
// A feed with a [Writer] makes the changes itself. There the time in each message
// decides, and the [Store] keeps the order, so that neither a restart nor a second
// reader can undo a write. Each batch takes four steps: the store, the topic of
// results, the invalidation, and the commit of the feed's place. Each step may be
// repeated, also by two nodes at once.
package feed
