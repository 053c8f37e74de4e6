// Package placement has the rules by which members keep each response of a mirror on two disks. It has
// no clock and starts no goroutine; the files homes*.go of package cache run it.
//
// The two members that rank highest for a name are its homes. A member that holds a response offers it
// to one other: to the first home, or to the second if it is the first itself or the first has declined.
// An offer only describes the response. The home decides with [Decide], and borrows the copy as it would
// for a client. So the rules for loans keep a late copy from undoing an invalidation.
//
//	holder ── offer ──► first home ── offer ──► second home
//
// A copy is surplus once a member of higher rank is known to have the response. Surplus leaves a full
// disk first. Only the lower rank yields, so two members never drop a response for each other. What a full disk
// borrows in an outage is surplus too, but only until the member tells one of lower rank that it keeps it.
// Until then it stays in memory only, unless its body is too large for that.
package placement
