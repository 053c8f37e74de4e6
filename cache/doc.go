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
//     renewed now and then, and its next lookup confirms it. See package refreshpolicy.
//   - The hard timeout of a registry is how long a fetch may last, although it counts as
//     failed from its timeout on. The fallback timeout of a mirror's entry is how
//     long a client waits for the origin before it gets the entry.
//   - The cache directives of a registry are the TTL and the stale windows that it asks
//     for with a record, see [registry.Freshness]. The policy decides what becomes of them.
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
// A [Cache] is made of parts, such as fills, fence, disk and peers. Each embeds the one core,
// which has the memory, the current upstreams and the order lock. Cache.makeParts gives each part
// the others that it calls. The entry points of Cache lie with the part that does their work.
//
// # A lookup
//
// [Cache.Lookup] asks the registries that cover the name, in their configured order,
// until one has it. A name that the caller may not read counts as covered by none. Only
// a query of the right kind reaches a mirror's responses or Consul's keys, see
// upstream.closedTo.
//
// A fresh entry in memory is the answer, and this is a hit. If the entry will soon be
// stale, a fetch begins in the background. For a stale entry, the cache begins a fetch and
// waits for it, by default for 50 ms. If the fetch takes longer, the old record is the answer.
//
// Without an entry that may be served, the cache first checks whether a complete list of
// names proves that the name does not exist. If not, it waits for the disk, and then for a flight.
//
// A flight asks the node that owns the key, and the owner asks the registry. Then, under
// the order lock, the cache decides what the reply means: a new record, a confirmation,
// an absence that has yet to be confirmed, or a failure. It stores the result in memory
// and queues it for the disk. Only then does the flight end, so the next caller finds its
// result.
//
// # A miss
//
// Each upstream has a [sourceMode], which is chosen once. Cache.lookupOne hands it each lookup
// that is no hit. The mode joins a flight, and fills.runFlight has the mode fetch and store:
//
//	upstream has             mode                     looks up in       asks in       stores in
//	records                  recordMode               records.go        fill_call.go  entry_store.go
//	responses                mirrorMode, memberRoute  mirror_lookup.go  fill_call.go  entry_store.go
//	records from a parent    leafMode                 records.go        leaf.go       leaf.go
//	responses from a parent  mirrorMode, parentRoute  mirror_lookup.go  leaf.go       leaf.go
//
// A new rule for mirrors or leaves belongs in their files. If shared code must act on it, the
// mode states a fact of the flight or the reply, such as reply.forOneClient.
// TestTheCoreDoesNotAskForTheMode lists the exceptions.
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
// In a cluster, only the owner of a name watches it. A change that the watch sees reaches the
// other nodes as an invalidation too, and so does a write.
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
//
// # Files
//
// A type whose methods need several files has them in files that begin with its name.
//
// Making and changing a cache:
//
//	cache.go               New, Open and Close; the parts and the choice of modes
//	options.go             options, policies, and the interfaces to the disk and to other nodes
//	reload.go              replaces registries while the cache runs
//	core.go                what all parts share: the order lock, positions, cache time
//	core_entries.go        whether an entry may be served or replaced
//	core_modes.go          the shared questions that differ for mirrors and leaves
//
// One registry:
//
//	upstream.go            its names, rate and fingerprint; the set of all upstreams
//	upstream_freshness.go  the TTLs and windows of its entries
//	upstream_health.go     back-offs, faults, and records that it left out
//	upstream_list.go       when its list is fresh, and proves an absence
//	upstream_watch.go      how it is watched or polled
//	upstream_warm.go       which names it keeps without a client
//	upstream_mirror.go     what differs for a mirror
//	upstream_login.go      ends the records that only its former login could read
//	upstream_leaf.go       what a leaf inherits of it and may see
//
// Lookups:
//
//	lookup.go              chooses the registries, and answers a hit
//	lookup_merge.go        unites the records of several registries
//	records.go             a miss or a stale entry of a record
//	fill.go                flights
//	fill_call.go           asks the owner or the source; retries, batches, old answers
//	entry.go               the facts that an entry stores
//	entry_store.go         replies, and what each makes of the entry
//	memory.go              holds the entries within the limit
//	list.go                a registry's names and tags
//	list_load.go           gets them from the source or a peer
//	list_names.go          answers a request for names
//
// Changes:
//
//	invalidate.go          Invalidate, and waiting for other nodes to confirm
//	fence.go               applies and logs invalidations; the timeline
//	fence_spellings.go     the same name in another case
//	write.go               passes writes on
//	watch.go               runs watches and probes
//	watch_events.go        applies what a watch reports; shortens freshness without one
//	watch_needs.go         sees to it that some node watches each name
//	subscriptions.go       clients and leaves that follow changes
//	freeze.go              lays frozen records over the answers
//	endings.go             tells the history of records that end
//
// Fetches that no client waits for:
//
//	load.go                the first load, and refreshes on request
//	refresher.go           entries in use, before they go stale
//	warm.go                the state of warm names and spare copies
//	warm_sweep.go          renews them
//
// The disk:
//
//	disk.go                the queue of writes; the identities of registries
//	disk_write.go          writes batches, and catches up after a full queue
//	disk_read.go           reads entries, and admits them to memory
//	disk_load.go           the start; lists; how long entries stay
//	disk_ghosts.go         whether an evicted entry comes back fresh; read it before you change entries in memory
//	disk_timeline.go       keeps the timelines through a restart
//	disk_login.go          since when each registry has its login
//	disk_bodies.go         the files of responses
//
// Other nodes:
//
//	peers.go               owners, and changes between members
//	peers_copies.go        copies of entries between members
//	parent.go              answers leaves
//	leaf.go                asks the parent, and stores its answers
//	leaf_refresh.go        a leaf's pushes, lists and checks of many names
//	replicator.go          the two replicas of each response; rebalancing
//	replicator_offer.go    offers a response to them
//	replicator_read.go     finds and hashes this member's copy of one
//	replicator_take.go     takes an offer
//
// Mirrors:
//
//	mirror.go                 fetches and stores responses; commands
//	mirror_lookup.go          a miss or a stale response, and the fallback in an outage
//	mirror_variants.go        finds the variants of a URL
//	mirror_bodies.go          bodies that are still arriving, also from other nodes
//	mirror_implicit_purge.go  responses that the origin no longer gives
//	mirror_revoked.go         refused credentials, secrets in selectors, traces of content
//
// Operators:
//
//	inspect*.go            registries, entries and counters
//	explanation.go         why an entry is fresh or stale
//	coverage.go            what an outage would leave, for package coverage
//
// The packages below internal know nothing of the cache:
//
//	freshness      derives from an entry's facts whether it may be served, and why
//	precedence     decides which of two answers about a name wins
//	generation     remembers which invalidations cover which fetches
//	refreshpolicy  decides what is fetched or watched while no client waits
//	health         knows whether a source answers, and who may call it while it does not
//	ratelimit      keeps the calls to a registry within its rate
//	placement      decides which members keep a response
//	subscription   wakes the clients that follow names
//	pins           keeps the bodies that leaves may yet ask for
//	scratch        keeps the results of reads in a file
package cache
