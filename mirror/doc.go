// Package mirror has what the two sides of a mirror share. A mirror is a registry
// of type http: package server answers its clients, and package upstream asks its
// origin. The cache lies between them, and neither imports the other.
//
// The cache fetches by name: on the owner, in the background, and after a restart.
// So the name holds all of a request that may change the response, see [Options.AppendName]
// and [Role]. Of most headers it has only a digest, and a [Ticket] brings their values,
// also to the owner or the parent.
// A record is a response, see [Options.NewRecord] and [Head].
//
// To pass a request is to send all of it to the origin from this node, and to store
// nothing. A response that nobody may share never becomes a record. It goes to the
// one client whose [Ticket] began the fetch, also if that client is at a leaf. The cache
// gets a marker from [HitForPass], which tells all other clients to pass.
//
// # A request
//
//  1. Package server checks the framing and the target. Through access.Mirror it applies
//     the limits, tokens and filters of the data port.
//  2. It builds the name. A request that no name can stand for passes.
//  3. It looks the name up with the kind "response", which no other port can ask for.
//     Unless that is a fresh hit, the lookup carries a ticket. If the name has an HMAC of
//     the client's credential, the ticket has the credential, see [IsLocal].
//  4. Package upstream asks the origin. Its freshness.go decides whether the response may
//     be shared, and for how long.
//  5. The server answers conditions, ranges and HEAD from the whole record.
//
// If the origin does not answer, the cache serves the copy in the cluster that package variant
// selects among those that a [Negotiation] finds, whatever its name is.
//
// Requests for a URL of which the node knows nothing wait for the response to the first one,
// and share it only if it is fresh. A HEAD without a copy has a name of its own, see [AppendHead].
//
// A URL without a copy is tried for each request, and one that gets an error status at the pace
// of recheck. While the origin cannot be reached, one request for a copy tries it every
// recheck.min, or about three times per timeout if the origin is silent.
//
// A write passes. The server then invalidates its URL on all nodes, before the client has
// its answer. selector.go says which names that covers. The cache does the same for a response
// that the origin withdraws, see [ImpliesPurge].
package mirror
