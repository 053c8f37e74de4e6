// Package tokens rotates and revokes bearer tokens on all members at once, and finds the
// tokens in which members differ.
//
// The configuration says which tokens there are, and what they allow. A record, which all
// members share, says which secrets stand for them: a rotation adds a successor to a token's
// family, its end leaves only the newest secret valid, and a revocation ends the whole family.
// The record only grows, so members merge it in any order, and a member with an old
// configuration or an empty disk learns it from any other. A node without a cluster has a
// record of its own.
//
// Two members exchange their records when they meet, and whenever one of them changes. The
// same message describes the sender's tokens. A configured token may be weak, so neither
// has its hash, but only a short ID that is slow to compute. The secret of a successor stays
// in the record until its rotation ends, so that a step can be repeated. It reaches a disk only
// where a parent may have to hand it to leaves.
//
// record.go has the rules, steps.go what an operator can do, exchange.go the calls between
// members, and differences.go the comparison.
package tokens
