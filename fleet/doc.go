// Package fleet has no code of its own. Its subpackages connect leaves to a cluster, and package node puts them together.
//
// Each member talks to every other one, and counts in each majority. A leaf does neither, so a fleet can have
// thousands of leaves, which may be far away or switched off. A leaf has the same cache and servers as a member,
// but asks a parent instead of the registries. A parent is a member or another leaf, so the leaves form trees.
//
// # The link, the lease and the copies
//
// A leaf dials one parent, and everything travels as frames on that link. The parent keeps no invalidations for a
// single leaf that is away, so a leaf can move to any other parent, and says there how far it has come.
//
// A leaf cannot see a majority, so it gets a lease instead. It sends a heartbeat, and the parent answers, behind all the
// invalidations that it has, how long it may be synced itself. The leaf is synced for that long, counted from when it sent
// the heartbeat.
//
// An entry on a leaf is a copy of the parent's, with the parent's age and windows. It comes with a stamp, which says
// which invalidations it considers.
//
// # A miss on a leaf
//
//  1. The flight asks the parent (cache/leaf.go). Package copies gathers such questions into frames.
//  2. The parent looks the name up as for a client (cache/parent.go), so the question goes on to the owner, or up the tree.
//  3. The parent sends the record with its stamp, and pushes later changes of the name.
//
// # An invalidation
//
//  1. Package lease takes each invalidation that a member has applied, and sends it to the member's leaves.
//  2. Each leaf applies it, and passes it on to its own leaves.
//  3. A leaf that was away gets what it has missed. If the parent no longer has that, the leaf invalidates everything.
//  4. For wait=fleet, a roll call goes down the trees. The caller waits until each leaf has confirmed, or its lease has ended.
//
// A leaf's own invalidation goes up, and a member issues it to the cluster.
//
// # What must stay true
//
//   - A lease never grows on its way down. So one lease after a majority has an invalidation, each leaf has it or is not synced.
//   - A parent never waits for a slow leaf. It ends the link, and the leaf catches up.
//   - No guarantee depends on a push, on the roster, or on the wall clocks of two nodes.
//   - A leaf gets only the records that its token may read.
//
// # Subpackages
//
//	link      the connection: the choice of a parent, tokens, lanes of frames, and the view of the fleet
//	lease     invalidations and leases; lease/core decides without clocks or sockets, and lease/simulator runs fleets of it
//	copies    the registries that a leaf learns, its questions, the answers and the pushes
//	deployed  the deployed versions of plugins
//	roster    which leaves should be there, and which are lost or refused
package fleet
