// Package registry defines the types that all packages of edgecache share:
// keys, records, invalidations, their JSON form and their binary form, and the
// interfaces between the engine, the adapters and the protocols. Nothing in it
// acts on its own.
//
// # Vocabulary
//
// A registry is a system that knows where services run: Consul, a file, or an
// HTTP endpoint. It lists services. A service has instances, and an instance has
// endpoints. A record is one registry's description of one service, and a
// document is the registry's own bytes for it, unchanged. A key consists of a
// registry and a name. A source answers lookups from a registry. An adapter is a
// source that edgecache includes or that a plugin provides.
//
// The engine is the cache. A lookup that finds nothing usable in memory starts a
// fill: it fetches the record and stores it. A flight is a fill under way, and
// there is one for each key. The cache stores entries. An entry is a record or a
// proof that the registry does not have the name, and it is fresh, stale or
// negative.
//
// A position is a number that orders the events on one node. An invalidation
// takes the next position, and raises the generation of each of its selectors to
// it. If a fill began below a generation, the invalidation covers its result. The
// mode of an invalidation (soft, verify or hard) says when a covered record may
// still be served.
//
// A record is immutable once it is sealed. Whoever holds it may read it for ever
// and must not change it.
//
// # Revision and index
//
// A [Revision] is the registry's own order of its states. An answer with an older
// revision does not replace a newer record. The engine asks again, and believes the
// older state after empty.grace. A lower epoch alone does not make an answer older,
// because each source begins its own.
//
// The index is the number that clients see. It changes exactly when the content does,
// and comes from a [Clock]. Package http also raises it when a filter of the name
// changes.
//
// # Derived values
//
// [Record.Derive] keeps a value that is computed from a record, such as its JSON, with
// the record. A [Budget] counts those values and evicts them.
//
// # Age
//
// Only the registry's own confirmation makes an answer younger. An answer may come from
// a copy that an adapter keeps, or from a cache in between. So each result, event and
// list has an [Evidence].
//
// The engine gives each call of a source a context with an [AgeMeter]. Package fetch
// and the plugin host report to the meter what the headers of an answer say. An adapter
// calls [Attest] itself only for an answer that it has kept or shared. The worst
// evidence counts. In a watch, evidence holds for one round.
//
// # Files
//
//	record.go, instance.go, endpoint.go          a record, its instances, health and endpoints
//	document*.go, metadata.go, weighting.go      its documents, metadata and weights
//	repeat.go                                    instances and names that a registry repeats
//	key.go, key_any.go, glob*.go                 names and their length limit; patterns
//	source.go, changes.go, write.go, feed.go     what an adapter or a feed implements
//	call.go, pace.go, spare.go                   what a source may ask of its context, or tell it
//	error.go, data_error.go                      the errors of a source
//	answer.go, query.go, filter.go, reads.go     the engine, queries, filters, a token's rules
//	invalidation.go, generation.go, position.go  selectors and modes; what they cover
//	epoch.go, clock.go, aged.go                  ids of nodes and epochs; the index; an answer's age
//	codec*.go, decode.go, copy.go                the binary form, on disk and between nodes
//	json*.go, parser*.go                         writes and parses JSON; the limit of instances
//	fragments.go, pieces.go, hash.go, encode.go  an answer's JSON, its ETag and the content hash
//	size*.go, compact.go, derived*.go            a record's memory; derived values
//	status*.go, report.go, member.go, fleet.go   the JSON of the admin port
//	explanation.go, coverage.go, freeze.go       more of it, as are plugin*.go, rollout.go and tokens.go
//	units.go                                     sizes such as 256MiB
package registry
