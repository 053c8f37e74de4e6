// Package freeze makes all nodes serve services as they were, while their registry is up and wrong.
//
// The member that takes a command asks all members for their histories, and builds one snapshot (snapshot.go).
// Its [Keeper] then adds the freeze to its state, and lays the snapshot over its cache. The cache consults it in
// lookupServed, just before the filters. Entries and watches go on below it, so the end of a freeze costs no call.
// Only an operator's command, an operator's hard invalidation or the expiry ends an operator's freeze.
//
// # The state
//
// The state is a set of freezes and of ends (state.go), and members merge their states in any order. An end takes
// names out: those of the earlier freezes in its scope, or the records that a hard invalidation has covered. A
// freeze replaces the earlier ones within its scope, and lies over wider ones. Their ids give all nodes one order.
// An automatic freeze lies below those of operators, and neither its start nor its end touches them.
//
// A node keeps its state in a book (book.go), whose indexes find the freezes and records that a selector covers. So a
// command or a purge costs only what it concerns, and reaches every freeze, also one that another lies over.
//
// Each freeze with its snapshot, and each end, is a record in the store (records.go). The records of one command
// are one batch, so a crash leaves all of it or nothing. A member confirms a command once that batch is durable.
// These records may use the disk's reserve, as invalidations do.
//
// # Being synced
//
// A member tells the others of each change, and they fetch what has changed (members.go, journal.go). After that, it sends a mark
// as an invalidation, which gives the command the guarantees and the levels of one. A member that hears of a mark whose
// command it lacks is behind, as it is after its start: it calls no service fresh until it has asked a majority.
//
// Each node applies an operator's hard invalidation to its own state too, and stores the end ahead of the invalidation.
// So it holds as soon as it is confirmed.
//
// # Leaves
//
// A parent tells its leaves of a change before it passes the mark on (parent.go). A leaf with rules gets only the names
// that it may read (summary.go).
//
// A leaf first compares a new parent's state with its own (leaf.go). If the parent has all its commands, the leaf follows
// from then on. Otherwise the parent may be cut off, so the leaf merges as members do, and is behind. Nobody compares
// cluster IDs, so the lease decides: once it shows that the parent has all that a majority has confirmed, the leaf's other
// commands are of another cluster, of rebuilt members or unconfirmed. Only then does the leaf give them up.
package freeze
