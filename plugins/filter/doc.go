// Package filter runs the plugins that filter answers. Such a plugin drops, reorders or
// reweights the instances that a request selected, or denies the request.
//
// A [Filter] runs one module after another, for example after a reload. Each of
// them, with its configuration, is a generation. A new generation is built
// while the old one still runs, and then takes over at once. The old one ends
// after its last call.
//
// A generation has a pool of instances, and breakers. For each call, it writes
// a frame into the guest's memory: the record and the attributes of the
// request. The guest returns a verdict. If the guest says that the verdict
// depends on the frame alone, the verdict is kept with the record, and the
// guest is not asked again.
//
// A [Chain] has all filters of a configuration. A [Trial] and a [Fixture] run a
// module without a node, so that its author can test it.
//
// An entry whose manifest says kind: handler runs a handler in place of a generation: see
// version.go. It is loaded, replaced and tried alike, but filters nothing.
//
// # Failures
//
// After a failure, the guest is asked about the plain request: the same token and
// address, without the client's headers, parameters and zone. If that fails too, it
// is asked about all instances in place of the selected ones. The same holds for
// rewrites. Every failure is counted and logged. A breaker counts it only if the
// plain request has failed too, and no other request for the service has worked
// within 10 s. An open breaker holds back only the plain request that has failed,
// unless the failure was one of time. Kept verdicts apply meanwhile.
//
// Each service that has failed has its own breaker: see breaker.go and
// breaker_names.go. The common breaker counts only the first failure of a service, and
// only if the guest has also stopped working for the service that it answered last.
//
// A list stops asking once its request has made the guest fail for mostFaults names
// in a row. With on_failure: open, the other names get the verdict of the plain
// request. With closed, the list gets 503. A list also ends when its client has gone,
// or slow calls have used up http.timeout. queue.go keeps slow calls from taking the
// whole pool.
//
// # Clients that wait
//
// For watches, blocking lookups and subscriptions, the node asks again every 2 s for
// a verdict that is not cacheable, or less often if that takes over 0.1 s. If the
// verdict has changed, the service gets a higher index for that client. A verdict
// that differs from call to call counts as chance, and wakes nobody. A list of names
// shows such a change when the client asks again.
//
// The services that a filter covers also get a higher index when the node starts, and
// when a reload adds, removes or changes the filter. A change of http.zones does the
// same if the filter reads who the client is.
//
// # The trial of a new version
//
// Package node/trial compares two configurations. It gets what a client would from a [Bench] of
// each. A failure for a client's request shows only its kind there, since the message may quote the
// request. A handler keeps samples of its own reads, on which [Chain.CompareHandlers] tries it.
//
// # Files
//
//	filter.go, chain*.go, options.go                 a filter, all filters in order, settings
//	version.go, generation.go                        a module with one configuration
//	question.go, verdict.go, weights.go, rewrite.go  asks the guest; its verdict, weights and rewritten documents
//	attrs.go, key.go, memo.go, recent.go             a request's attributes; the key, cache and admission of verdicts
//	abi.go, frame.go, room.go                        the frame of a call, and its size limits
//	instance.go, pool.go, queue.go, unused.go        module instances, and the wait for one
//	failure.go, blame.go, garbage.go, breaker*.go    on_failure; whose fault a failure is; circuit breakers
//	survey.go                                        lists of many names
//	bench.go, recheck.go                             runs filters for a trial; repeats failed calls
//	probe.go                                         asks a generation outside its pool, for both
//	handler*.go                                      handlers in the chain, and their trials
//	fixture*.go, trial.go, replay.go                 tests without a node; fixtures of failed calls
package filter
