// Package simulator runs clusters of protocol cores in simulated time, and
// checks that they keep the protocol's promises. The network, the disks, the
// clocks and the registry are simulated too, and fail in every way that real
// ones do. [Run] does one run, and the same seed repeats it exactly.
//
// Nodes are in the files node*.go and cache.go, what goes wrong is in
// faults*.go, expel.go and operator.go, and what is checked is in check.go.
// A run whose only faults are sick members also checks liveness: the other
// members stay synced, and nobody invalidates everything. owners.go checks that
// each name ends up with an owner that can do the work. absences.go checks that
// nobody waits for a member that has long been away. replacements.go gives
// the addresses of members to new nodes, and rolling.go replaces members as fast as
// their probes allow. stops.go stops members cleanly. shuffles.go restarts nodes at each
// other's addresses, and neighbours.go runs a second cluster beside the first.
//
// No fault makes a wall clock jump, because the cores do not use one. A core
// knows only a time that never goes back, and it never reads the time of other
// nodes. Instead, the nodes' clocks run at different rates.
//
// An answer must be as new as the records that the node had applied when the
// fetch began. It must also have the version that was acknowledged in the
// registry. The second check is left out if the registry gave an old answer:
// whether a cache then keeps its newer record is tested in package cache, and
// not simulated here.
package simulator
