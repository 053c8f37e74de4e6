// Package simulator runs a fleet in one goroutine and in simulated time. A seed decides
// everything, so a run can be repeated.
//
// Leaves and parents run package core and exchange its frames in their binary form. The
// rest is a model: three members that tell each other once a second what they have
// (gossip/simulator checks the real ones), a cache with a few names, copies, and disks.
// Links fail and stall, clocks drift, nodes are killed, cloned and put to sleep, tokens
// and leases change, leaves stay away for longer than records are kept, the members are
// rebuilt or restored, and two leaves are each other's parent.
//
// [Run] checks after each step of a leaf what it would answer and that it still does, and at
// the end that the fleet has recovered and that the members have kept nothing of it. A [Fault] breaks one
// rule, to show that a check notices.
package simulator
