// Package precedence decides which of two answers about one name wins: the one that a node holds,
// or one that arrives. It has no clock, lock or I/O.
//
// Answers arrive from a fetch, a watch, a feed, a peer, a parent or the disk, and not in the order
// in which the registry gave them. No single order covers all of them, so [Decide] tries three:
//
//   - The position at which the answer was asked for. It is exact, but only advances with
//     invalidations and with the changes that a watch sees.
//   - The time at which the registry confirmed the answer. It orders answers that other nodes have
//     kept, which may be older than what this node has seen without any invalidation in between.
//   - The registry's own revision. It exposes a server that lags behind, but a restored registry
//     has lower revisions too.
//
// For example, a member holds a service that was confirmed at 10 s. The service is deleted, and a
// fetch at 20 s finds that out:
//
//	Decide({Record, Confirmed: 10s}, {Absent, Source, Confirmed: 20s}) = Store
//
// Then the registry fails. The member asks its peers, and one still has the service:
//
//	Decide({Absent, Confirmed: 20s}, {Record, Peer, Confirmed: 12s}) = Keep, Deleted
//
// Store only says that the arriving answer is the newer one. Whether an empty answer must be
// repeated before it is believed is up to the cache, and package freshness decides whether the
// winner may be served. A new rule adds a case to Decide, and a row to the table in the test.
package precedence
