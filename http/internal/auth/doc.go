// Package auth decides who a caller is, and what its token allows. It knows neither
// requests nor routes.
//
// Each port has a [Set] of tokens, and judges a request by one [Snapshot] of the set. A
// snapshot turns a credential into a [Principal]. The credential is either a configured
// [Token], of which the node has only the hash, or an OIDC token (JWT). Package oidc
// verifies such a token, and [Claims] give it its rights.
//
// Checking a token that is known takes no lock and allocates nothing.
package auth
