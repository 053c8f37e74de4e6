// Package core decides what leaves and their parents tell each other about
// invalidations. It has no clocks, sockets, disks or goroutines: package lease or a
// simulator owns those, and passes the time to each step. Nothing here is safe for
// concurrent use.
//
// # Records go down
//
// Every node has a [Log]: marks that say which records it has applied, and the
// newest records themselves. A leaf shows its marks in a [Hello]. The parent sends
// what the leaf lacks, and then each new record. If some are gone, the leaf
// invalidates everything with verify instead, and with hard what the parent's [Ledger]
// says of them. So a parent keeps nothing for a single leaf that is away.
//
// Marks claim that every entry of the node considers these records. A parent that is
// behind has copies that do not. So the leaf places such copies before the first
// record that the parent lacks, see [Leaf.Position]. If the parent proves that no
// majority has that record, the leaf takes it out of its marks, and applies it again
// should it ever come. The members may also have lost it with their disks, so the leaf
// verifies all its entries then, see [Cause].
//
// # The lease
//
// A member knows a moment as of which it has every record of a majority. It lets
// leaves be synced until one lease after that moment. A leaf sends a [Heartbeat], and the
// parent answers behind its records how long it may be synced itself. The leaf counts
// that from when it sent the heartbeat. So the time never grows on the way down, and a
// ring of leaves runs out of it. [Term] makes that hold while members' settings differ.
//
// # The roll call
//
// A caller that waits for the fleet need not wait for the lease of a leaf that has confirmed.
// A parent sends a [RollCall] behind its records. A leaf passes it on, and answers when the
// records are on its disk and its own leaves have answered. What remains is a [Tally] of leases
// that may still run: those of leaves that are silent or gone. A leaf that has moved names
// the [Ticket] of its earlier connection, which settles the lease that it got there.
//
// # Invalidations go up
//
// A leaf repeats each of its own invalidations as a [Request] until a majority of
// the members has it. The member issues a record of its own for it, so marks name
// only members.
package core
