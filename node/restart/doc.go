// Package restart judges a plugin that starts with another module or other settings than it had before.
//
// A reload tries a new version beside the running one. A start cannot, because the node has neither the
// former settings nor the right to run them. So the new version runs at once, and is *on trial* until its
// answers have been compared with those of the former one, by the rule of package loss. These come from:
//
//   - a *witness*, which is a ready member that still runs the former version,
//   - the disk, which has an adapter's records, and some answers that a filter has lately given,
//   - a member on the same trial, if this one has an empty disk.
//
// While an adapter is on trial, a gate withholds each of its answers that would lose a stored record. If there
// are former answers, it also withholds a first record without a usable instance, which would outlast the trial.
// The cache takes such a name for unreadable, so it keeps what it has and tells nobody of a deletion. The registry
// also has a fingerprint of its own meanwhile, so that no other member gives it records or takes any.
//
// An adapter that a reload or a deploy changes during an outage of its registry has the same trial.
//
// A loss past the limit is a fault. The member is also unready while a witness gets the lost answers from
// the registry, which stops a rolling restart. The trial ends when the loss is within the limit, when the former
// version is back, or when an operator has accepted the version on any member.
//
// Settings may hold secrets, so the disk and other members get only keyed hashes of a version. Handlers are
// never on trial, since to refuse requests is a guard's job.
//
// # Files
//
//	keeper.go    the plugins of a node, and what its disk has of them
//	trial.go     compares the answers, again and again
//	gate.go      keeps an adapter from replacing stored records, and from storing useless ones
//	answers.go   gets answers from the cache and the filters
//	exchange.go  the calls between members; accepts a loss
package restart
