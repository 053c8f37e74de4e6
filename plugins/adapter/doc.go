// Package adapter runs the plugins that answer lookups, like a registry. An
// [Adapter] is a [registry.Source]. It also lists names and watches changes, if
// its module can.
//
// An adapter asks its registry over HTTP, sockets or the DNS. Package allowlist
// decides what it may reach. The host puts secrets into headers, so the guest
// need not see them. An adapter can also keep values on this node, in a file of its
// own.
//
// The instances and the calls that wait are those of plugins/internal/calls. transfer.go
// follows a request from the guest's head to the end of its handle.
//
// outage.go tells the failures of a registry from those of its adapter, and watch_longpoll.go
// a quiet registry from one that hangs.
//
// A module without a lookup is only polled, see poller.go.
//
// stream.go bounds the pace of a guest that streams changes. What a guest's sockets
// read ahead is decided in plugins/internal/descriptor.
//
// A [Set] has all adapters of a node. If a reload does not change an adapter,
// the adapter goes on running. A new module may read the same data differently, so
// the answers of the former one become stale. While the registry is known to fail or
// hang, a client waits only for cache.verify before it gets such an answer. If only
// the new module can list or watch, the node begins to do so. The lines of plugin logs
// begin anew when a reload of the configuration changes the registry or its module.
//
// A [Trial] and a [Fixture] run a module without a node, with recorded answers
// of its registry. [Record] records these answers.
//
// # Files
//
//	adapter.go, set.go, generation.go, options.go  adapters, reloads, module instances, settings
//	abi.go, hostfuncs.go, call.go                  the ABI and its size limits; host functions; a call
//	lookup.go, expiry.go, age.go, order.go         a lookup, and its answer's expiry, age and order
//	watch*.go, stream.go, poller.go, state.go      watches, polls and their time limit, streams
//	pages*.go, throttle.go                         registries that give only all names at once
//	http.go, transfer*.go                          a guest's HTTP requests
//	outbound*.go, roots.go                         sends them, with secrets, logins and trusted CAs
//	socket*.go, dns*.go                            sockets and DNS queries
//	kv.go, keep.go                                 values that an adapter keeps
//	outage.go, pause.go, pulse.go, silent.go       what counts as an outage; pauses; registries that hang
//	probe.go, set_trial.go, recheck.go             runs a version for a trial; repeats failed calls
//	fixture*.go, trial*.go, script*.go             tests without a node
//	record*.go, tape*.go, log.go                   records fixtures; plugin logs
//	omissions.go, notices.go, answers.go           what is left out or of no use to clients; answers in the log
package adapter
