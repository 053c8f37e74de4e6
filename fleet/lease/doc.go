// Package lease brings invalidations to leaves, tells them how long they are synced, and
// passes their own invalidations up. Package core decides all that, and explains it. This
// package connects it to a clock, the cache, the disk and package link.
//
// A [Member] follows the cluster and serves leaves. A [Leaf] follows a parent, and may serve
// leaves too. Both serve them with a [Parent].
//
// # An invalidation on its way to leaves
//
//  1. Package gossip gives each record that the cache has applied to the [Member], which is
//     its Follower. The member keeps the newest records in memory, and one goroutine sends
//     them to all leaves.
//  2. A leaf applies the records and passes them on to its own leaves. It saves its marks
//     only when the records are on disk.
//  3. A leaf sends a heartbeat every few seconds. The parent's answer follows its records, and
//     says for how long the parent itself is synced.
//  4. For wait=fleet, each member calls the roll of its leaves, and the member that has
//     the caller adds up what remains (member_roll.go).
//
// # Catching up
//
// A parent keeps the records of the last hour, up to about 50 000 (options.go), and sends a
// leaf each one that it has missed. A leaf that has missed more invalidates everything with
// verify, and with hard what the ledger names. A full ledger replaces the oldest names of its
// busiest registry by common prefixes. A leaf that has missed nothing, but whose lease has
// ended, has each entry confirmed once.
//
// A ledger has pages for at most 2048 epochs, four times core.Limits.Epochs. For a missed hard
// record that no page covers, a leaf invalidates everything with hard.
//
// A leaf whose token has rules hears only of names that it may read. For a tag, or a prefix
// that overlaps its rules, it gets an invalidation of the whole registry. For a merge of which
// it may read only parts, it gets an invalidation that names no registry.
//
// Members, and leaves that are parents, keep their ledger on disk: see parent_ledger.go, and
// member_ledger.go for a member that is new.
//
// Package simulator runs whole fleets of package core.
package lease
