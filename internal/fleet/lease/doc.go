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
//  3. A leaf sends a beacon every few seconds. The parent's answer follows its records, and
//     says for how long the parent itself is synced.
//  4. For wait=fleet, each member calls the roll of its leaves, and the member that has
//     the caller adds up what remains (member_roll.go).
//
// Members, and leaves that are parents, keep their ledger on disk: see parent_ledger.go, and
// member_ledger.go for a member that is new.
//
// Package simulator runs whole fleets of package core.
package lease
