// Package freshness decides whether a cached answer may be served, as what, and
// why. It has no clock, lock or I/O.
//
// An entry stores facts, and everything else follows from them in three steps:
//
//	windows = policy.Windows(basis)     when the entry is stored, or a fact or the policy changes
//	verdict = policy.Evaluate(facts)    at each lookup
//	answer  = verdict, lowered by Verdict.Unsynced and Verdict.Within
//
// Nobody patches the windows, so the same facts give the same verdict after a
// reload, on the disk, for a peer or a leaf, and in an explanation. A new rule
// adds a fact to [Basis] or [Facts], and a row to the table in the test.
//
// docs/reference/freshness.md has the same rules for
// users. Lists of names and the clients' near caches have their own.
package freshness
