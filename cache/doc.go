// Package cache is the engine of a node. It answers lookups from memory,
// decides how fresh an answer is, fetches records from their registries, keeps
// the load on the registries within bounds, and applies invalidations.
//
// # Terms
//
//   - An entry is what memory holds of one key, which is a name in one
//     registry: a record, a proof that there is none, or the failure to find
//     out.
//   - An upstream is one configured registry at run time. A merge is an
//     upstream that unites the records of others.
//   - A flight is one fetch of one key, shared by all callers that want the
//     key.
//   - The position is a counter. Each invalidation on this node, and each
//     change that it sees in a registry, takes the next position.
//   - A selector names what an invalidation is about. It is a single key, or
//     it is wide: a tag, a prefix, a registry, or everything.
//   - A generation is the position of the newest invalidation of a selector,
//     for each mode.
//   - An invalidation covers an entry if it selects the entry and has a later
//     position than the start of the entry's fetch, which is called asOf.
//   - The mark of an entry is the strictest mode of the invalidations that
//     cover it. With the mark soft, the old answer is served while the cache
//     fetches the entry again. With verify, it is served only if the registry
//     cannot be reached, and with hard, never.
//   - An answer may be old when it comes. Its evidence says when the registry
//     confirmed it, and the timeline which invalidations came after that.
//   - Cache time is the time since the cache was made, see [timekeeper].
//
// # Parts
//
// Each part has a type and the files whose names begin alike. Cache.makeParts
// gives each part the others that it calls.
//
//   - core.go has what all parts share: options, clock, memory,
//     subscriptions, registries, and the order lock.
//   - lookup.go and lookup_*.go answer lookups.
//     lookup_exact.go and entry_exact.go have what differs for the HTTP
//     responses of a mirror.
//   - memory.go holds the entries in memory. Type entries, in entry_*.go,
//     decides what a registry's reply means for the entry that memory holds.
//     memory_extras.go counts what others keep with records and beside them.
//   - Type fills, in fill*.go, runs the flights.
//   - upstream.go and upstream_*.go have what belongs to one registry. A
//     guard stops calls while the registry fails, and turns keep them to its
//     rate. Types watches and lists follow changes of records and of names.
//     Watches also see to it that some node follows each name that is held,
//     and shorten its freshness while none does. Lists come from a peer while
//     the registry is not reached.
//   - Type refresher fetches entries in the background before they go stale.
//   - Type fence, in fence*.go, applies invalidations.
//   - Type disk, in disk*.go, reads entries from the store and writes them
//     there.
//   - Type peers, in peers*.go, exchanges changes and records with other
//     nodes.
//   - The leaf files ask a parent instead of the registries, and parent.go
//     answers leaves.
//   - Type loads, in load*.go, runs the first load, and refreshes that
//     somebody asked for.
//   - The warm files keep the names that nobody asks for.
//   - explanation.go says why an entry is fresh or stale.
//   - subscriptions.go wakes the clients that follow names.
//   - spellings.go relates the names of a registry that ignores case.
//   - reload.go replaces registries while the cache runs.
//
// # Order
//
// No clock decides whether an answer may be served. The position does, and the
// order lock protects it. An invalidation takes the next position, marks the
// entries that it covers and voids the flights that it covers, all under one
// hold of the lock. A fetch notes the position before it is sent, and is
// compared with the invalidations since then when it ends.
//
// # A lookup
//
// Cache.Lookup finds the registries that may know the name. Cache.resolve asks
// them in their configured order until one has it. For each registry,
// Cache.lookupOne takes the entry from memory, and core.stateOf tells what the
// entry is good for.
//
// A fresh entry is the answer, and this is a hit. A hit takes no lock, except
// for the first one of each entry after a wide invalidation. If the entry will
// soon be stale, a fetch begins in the background.
//
// For a stale entry, Cache.answerStale begins a fetch and waits for it, by
// default for 50 ms. If the fetch takes longer, the old record is the answer,
// and the fetch goes on.
//
// Without an entry that may be served, Cache.answerMiss first checks whether a
// complete list of names proves that the name does not exist. If not, it waits
// for the disk, usually for at most 25 ms. An entry from the disk is stale
// until the registry confirms it, unless memory has kept a receipt that shows
// it to be fresh, see disk_receipts.go. If the disk has none, the lookup waits
// for a fetch.
//
// A flight asks the node that owns the key. The owner asks the registry. Then,
// under the order lock, entries decides what the reply means: a new record, a
// confirmation, an absence that has yet to be confirmed, or a failure. It
// stores the result in memory and queues it for the disk. Only then does the
// flight end, so the next caller finds its result.
//
// # An invalidation
//
// Cache.Invalidate passes the invalidation to the fence, which takes the next
// position and raises the generation of each selector under one hold of the
// order lock.
//
// If the selector is a key, the fence marks its entry at once, in memory and in
// the queue for the disk. It also voids the flight of the key, which may have
// read the old content. Later callers start another flight.
//
// If the selector is wide, the fence does not touch the entries, because there
// may be very many. Each entry is compared with the generations when it is next
// looked up. The fence voids all flights that the selector might cover.
//
// From here on, no lookup on this node takes a covered entry for fresh. The
// fence wakes the clients that follow a covered name. The journal gives the
// invalidation its id and makes it durable, and the cluster sends it to the
// other nodes. There, Cache.Receive applies it through the fence first, and
// logs it afterwards.
//
// If a flight that began before the invalidation brings its result afterwards,
// the cache stores the result as stale or, after a hard invalidation, not at
// all.
package cache
