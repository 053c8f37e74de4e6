// Package placement has the rules by which members keep each response of a mirror on two disks. It has
// no clock and starts no goroutine; the files replicator*.go of package cache run it.
//
// The two members that rank highest for a name are its replicas. A member that holds a response offers it
// to one other: to the first replica, or to the second if it is the first itself or the first has declined.
// An offer describes the response, and a new, short one travels with it. The replica decides with [Decide], and
// fetches any other copy from the holder, as it would for a client. Either way, the rules for peer fetches keep a late copy from undoing an invalidation.
//
//	holder ── offer ──► first replica ── offer ──► second replica
//
// A copy is a second or an extra one once a member of higher rank is known to have the response, see [Notes]. Package eviction says what
// that means on a full disk. Only the lower rank yields, so two members never drop a response for each other. What a full disk
// fetches from a peer for a client yields too, but only until the member tells one of lower rank that it keeps it.
//
// News of reads travels in the same offers, so that the replicas of a response know it to be in use whoever serves it.
package placement
