// Package acme gets and renews the certificates of a node's domains from a certificate authority
// that speaks ACME (RFC 8555).
//
// Each node has its own account, and for each domain its own key and certificate. No private key
// leaves the node's disk, and no member depends on another for its renewals. Members share only the
// responses to HTTP challenges, which are public, because the authority may reach any of them.
//
//   - [Keeper] has the certificates, and is all that the node sees.
//   - domain decides when to order a certificate, and describes what is wrong.
//   - orders keeps those orders within the authority's rate limits, also across restarts.
//   - challenges has the responses of this node and of the other members.
//   - authority speaks ACME, through certmagic.
//
// Only [Keeper.Keep] starts an order. A handshake or a request never does.
package acme
