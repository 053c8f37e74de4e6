// Package cache is the engine of a node. It answers lookups from memory, fetches
// records from their registries, keeps the load on the registries within bounds, and
// applies invalidations.
//
// The disk and the cluster are optional. Without a [Store], [Members] or a [Parent] the
// cache works alone, and without a [Journal] it keeps invalidations in memory.
//
// # Terms
//
//   - An entry is what memory holds of one key, which is a name in one registry: a
//     record, a proof that there is none, or the failure to find out.
//   - An upstream is one configured registry at run time. A merge is an upstream that
//     unites the records of others.
//   - A flight is one fetch of one key, shared by all callers that want the key.
//   - A spare copy is an entry that no client uses, which is kept for an outage. It is
//     renewed now and then, and its next lookup confirms it. See package upkeep.
//   - The patience of a registry is how long a fetch may last, although it counts as
//     failed from its timeout on. That of a mirror's entry is how long a client waits for
//     the origin before it gets the entry.
//   - The wishes of a registry are the TTL and the stale windows that it asks for with a
//     record, see [registry.Freshness]. The policy decides what becomes of them.
//   - A selector names what an invalidation is about. It is a single key, or it is
//     wide: a tag, a prefix, a registry, or everything.
//   - The mode of an invalidation says when a covered record may still be served: with
//     soft while the cache fetches it again, with verify only if the registry cannot be
//     reached, and with hard never.
//   - Cache time is the time since the cache was made. It is monotonic, and includes
//     the time that the machine slept. See [timekeeper].
//
// # Parts
//
// core.go has what all parts share, and Cache.makeParts gives each part the others that
// it calls. A part has the files that begin with its name.
//
//   - lookup.go answers lookups, and fill.go runs the flights.
//   - records.go, mirror.go and leaf.go have the modes of sources, and mirrors.go what
//     the mirrors of a node share.
//   - entry.go has the facts that an entry stores, and entry_store.go decides what a
//     registry's reply means for the entry that memory holds.
//   - memory.go holds the entries. memory_extras.go counts what others keep with
//     records and beside them against the same limit. memory_retained.go keeps an entry
//     from eviction until a peer has its copy.
//   - upstream.go has one registry, and the files named after it have its health and
//     probes, its watches, its list of names, and the fingerprint that says which nodes
//     may share its records.
//   - fence.go applies invalidations, and write.go passes writes on.
//   - disk.go reads entries from the store and writes them there. In a full memory,
//     disk_kept.go keeps what was read in a scratch file. The long documents of responses are files,
//     see disk_documents.go and disk_heads.go.
//   - peers.go exchanges changes and records with other members, and peers_bodies.go large bodies.
//   - leaf.go asks a parent instead of the registries, and parent.go answers leaves.
//     leaf_visible.go decides which selectors a leaf hears of, and leaf_registries.go
//     what it learns of the registries. leaf_survey.go confirms many names at once, and
//     leaf_distance.go allows for a long round trip.
//   - refresher.go fetches entries before they go stale, and warm_sweep.go keeps names that
//     nobody asks for. Package upkeep decides for both. warm_changes.go renews the names that
//     a source lists as changed.
//   - load.go runs the first load, and refreshes that somebody asked for.
//   - reload.go replaces registries while the cache runs.
//   - explanation.go says why an entry is fresh or stale, and edition.go when a body
//     that was made of many answers is outdated.
//   - frozen.go lays the records of a freeze over the answers, and former.go tells a history of the records that end.
//   - spellings.go relates the names of a registry that ignores case.
//
// The packages below internal know nothing of the cache:
//
//   - freshness derives from an entry's facts whether it may be served, and why.
//   - precedence decides which of two answers about a name wins.
//   - generation remembers which invalidations cover which fetches.
//   - health knows whether a source answers, and decides who may call it while it does not.
//   - ratelimit keeps the calls to a registry within its rate.
//   - subscription wakes the clients that follow names.
//   - loans keeps the bodies that leaves may yet ask for.
//
// # A lookup
//
// [Cache.Lookup] asks the registries that cover the name, in their configured order,
// until one has it. A name that the caller may not read counts as covered by none. Only
// a query of the right kind reaches a mirror's responses or Consul's keys, see
// upstream.closedTo.
//
// A fresh entry in memory is the answer, and this is a hit. If the entry will soon be
// stale, a fetch begins in the background.
//
// For a stale entry, the cache begins a fetch and waits for it, by default for 50 ms. If
// the fetch takes longer, the old record is the answer, and the fetch goes on.
//
// Without an entry that may be served, the cache first checks whether a complete list of
// names proves that the name does not exist. If not, it waits for the disk, usually for
// at most 25 ms, and then for a fetch.
//
// A flight asks the node that owns the key, and the owner asks the registry. Then, under
// the order lock, the cache decides what the reply means: a new record, a confirmation,
// an absence that has yet to be confirmed, or a failure. It stores the result in memory
// and queues it for the disk. Only then does the flight end, so the next caller finds its
// result.
//
// # A miss
//
// Cache.chooseMode gives each upstream a [sourceMode]. Cache.lookupOne in lookup.go hands it
// each lookup that is no hit, and it joins a flight. fills.runFlight in fill.go reads the disk,
// and has the mode fetch and store. Three more files have the rest:
//
//   - For records, records.go has the mode, fill_call.go asks the owner or the source, and
//     entry_store.go stores the reply. For the lookups of a list, fill_batch.go may have a download.
//   - For responses, mirror.go takes the place of records.go.
//   - On a leaf, records.go or mirror.go still answers the lookup. leaf.go asks the parent,
//     and leaf_store.go stores the reply.
//
// A new rule for mirrors or leaves belongs in their files. If shared code must act on it, the
// mode states a fact of the flight or the reply, such as reply.forOneClient.
//
// # Positions and generations
//
// No clock decides which of two events came first. Each invalidation on this node, and
// each change that a watch sees, takes the next number of a counter, its position. The
// generation of a selector is the position of its newest invalidation, for each mode.
//
// An entry carries the position at which its fetch was sent, which is called asOf. An
// invalidation covers the entry if it selects the entry and has a later position. The
// strictest mode among those invalidations counts.
//
// The table of generations is bounded. When it forgets a generation, it raises the floor
// of that mode, and a fetch that began below the floor counts as covered.
//
// The disk has the generation of a key beside its entry, as the key's mark. Positions,
// generations and marks only grow, so they may reach the disk in any order.
//
// # An invalidation
//
// [Cache.Invalidate] passes the invalidation to the fence, which takes the next position
// and raises the generation of each selector under one hold of the order lock.
//
// If the selector is a key, the fence marks its entry at once, in memory and in the queue
// for the disk. If the selector is wide, the fence touches no entry, because there may be
// very many. Each entry is compared with the generations when it is next looked up.
//
// The fence also voids every flight that the selector might cover, so later callers start
// another. Callers that already wait may get the result of the old flight. The cache
// stores that result as stale or, after a hard invalidation, not at all.
//
// The fence then wakes the clients that follow a covered name. The journal gives the
// invalidation its id and makes it durable, and the cluster sends it to the other nodes.
// There, [Cache.Receive] applies it through the fence first, and logs it afterwards.
//
// After a hard invalidation, the cache fetches a watched or warm name at once, so that a later
// outage finds a record. If further hard invalidations overtake each fetch, a lookup gets what
// the registry had after the lookup began, as stale.
//
// The registry may not know of the change yet. An unchanged answer is therefore fresh for one
// second only, and the cache asks again after 1, 2 and 4 s before it believes that answer.
//
// # A change in a registry
//
// A watch reports the new record of a name. A changed record takes the next position,
// because a fetch under way may have read the old content. The cache stores the record
// and wakes the clients that follow the name. If the record is older by the registry's own
// revision, the cache keeps its entry as stale and tells the other members, because the
// registry may have been restored.
//
// In a cluster, only the owner of a name watches it. The owner logs the change as a soft
// invalidation, sends that to all members, and then pushes the new record. A deletion
// ends the record on all nodes, see fence_deletion.go. If each node
// has a whole copy of the registry, each owns all names. Changes that no other member would use
// are told only when one asks for a promise, see peers_untold.go.
//
// upstream_watch_needs.go sees to it that some node watches each name that clients come back for,
// and upstream_fallback.go shortens freshness while nobody follows a watch or a feed. Where each name
// needs its own watch, the first lookup leaves a spare copy without a TTL, see records_spare.go.
//
// # A registry that fails
//
// Each source has one health.Monitor, which hears of every call, and says which state the source
// is in. Start with the comment of that package. upstream_health.go carries out the monitor's plans.
//
// A name that has failed backs off as Policy.Recheck says, and so does the whole source once its
// breaker is open. While clients ask, one of them tries the source in each second, and a success
// ends the back-offs. A write or a hard invalidation of a name also ends its pause. So does verify,
// if the registry did not answer at all.
//
// A registry with few names may never open its breaker. So while calls fail and none
// succeeds, the node probes another name or the list. If that fails too, the status and the
// metric edgecache_registry_up say that the registry is down, until a call succeeds. They
// also say so if an adapter has only an old copy, or reaches none of its agents or servers.
//
// A watch may seem connected while its registry hangs, so the node checks watched registries
// with lookups. A watch that polls gets no checks, because it fails at its next poll. The watch
// of a WebAssembly adapter gets them on any node, once it has been silent for 2 s longer than its poll.
// If that adapter has no lookup, a check reads its last poll, see upstream_polled.go.
//
// A watch does not count as working while its registry is down. The list of names then proves
// no absence until its watch gives a new sign of life. While freshness is shortened, the list
// proves an absence only for Policy.FallbackTTL after each sign of life. A watch of all names
// that is still reading its first list counts as working, for as long as a sign of life would
// keep answers fresh.
//
// # A write
//
// [Cache.Write] chooses the first registry that the caller's lookup would ask, whose
// source must be a [registry.Writer]. If the registry has or may have changed, the cache
// invalidates the name with hard, and waits for all nodes. Writes that end while an
// invalidation is being logged share the next one. The cache never stores a written value,
// because only the registry knows which of two crossing writes came last.
//
// # Age
//
// The age of an answer counts from the start of the fetch that last confirmed it. An answer
// may be old when it comes, and then its [registry.Evidence] says when the registry
// confirmed it. The timeline of the registry tells which invalidations came after that. The
// timeline is on disk, and the marks of keys are read at the start, so a restart changes no
// such verdict. If an answer is too old, the cache asks once more for the registry's latest
// state, and then backs off.
//
// An entry from the disk is not fresh until a fetch or a watch confirms it, unless it is a
// mirror's response or was only evicted. Receipts in memory tell which copies on disk are
// doubtful. Code that changes entries in memory must reach the receipts too: see
// disk_receipts.go.
//
// # Locks
//
// The cache takes its locks in this order, and never the other way round:
//
//  1. Cache.reloading allows one reload at a time.
//  2. loads.mu protects the running load and its report.
//  3. core.order, the order lock, protects positions, generations, flights, the list of
//     current registries, and every change of what memory holds. The name of a function
//     that needs it ends in Locked.
//  4. upstream.mu protects the table of watches.
//  5. The lock of the subscription hub protects the clients that follow names.
//
// The holder of any other lock of the cache takes at most that of the [registry.Clock]. A
// health.Monitor calls nobody. A hit takes no lock, except that the first hit of each entry
// after a wide invalidation takes the order lock.
//
// Nobody waits for the store while holding the order lock. The locks of packages http and
// store are never held together with those of the cache.
//
// # Invariants
//
//   - Once Invalidate has returned, no later lookup gets the result of an earlier fetch as
//     fresh, and after a hard invalidation not at all. This also holds after kill -9.
//   - There is one flight for each key, apart from those that an invalidation voided, and a mirror's
//     that run side by side.
//   - A flight has its own deadline, so a cancelled caller does not end a fetch that others
//     wait for.
//   - A lookup reports an absence only if every registry that covers the name said so.
//   - A registry that fails never empties what the cache holds.
//   - A reload takes effect as a whole or not at all.
//   - [Cache.Close] waits for every goroutine that the cache started, except for those that
//     a dead disk holds.
//
// The cache does not guarantee
//
//   - that an entry survives a restart, because it can be fetched again,
//   - that two nodes agree before all have confirmed an invalidation,
//   - that it sees a change in a registry without a watch before the TTL ends,
//   - that it notices a registry which keeps answering with old data. After an
//     invalidation, it asks again for seven seconds.
//
// # Tests
//
// The scenarios in testdata show how long answers are fresh, and
// TestResolutionFollowsTheTable which registry answers. After a change to invalidations, run
//
//	go test ./cache -run NoStaleSet -schedules=100000
package cache
