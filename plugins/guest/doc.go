// Package guest loads and runs WebAssembly modules, for filters, handlers and
// adapters. The names and numbers of the ABI are in abi.go.
//
//   - A [Module] is a binary that was checked, with its [Manifest]. It comes from
//     a file, or is built into the program: see [Source].
//   - A [Cache] loads modules, checks who vouches for them, and keeps what was
//     compiled.
//   - A [Program] is a module with its configuration. The programs of a module
//     share its machine code.
//   - An [Instance] is one run of a program, with its own memory. Only one goroutine
//     at a time may use it.
//
// Each call has limited time and memory. If a guest does something wrong, the
// call returns a [Failure] with a text for the plugin's author. After that, the
// instance must not be used again. failure_log.go decides which failures are logged
// and shown. plugin logs takes at most 100 lines and 10 failures a second from a plugin.
//
// pacer.go keeps long calls from delaying the rest of the node. They leave one
// processor free, and each plugin gets an equal part of their share. memory.go bounds
// the memory of a program's instances. An instance that has grown by more than
// [OwnMemory] is closed after an adapter's lookup, or when a filter has not needed it
// for 10 to 20 s.
//
// A new version of a plugin is first tried on records that the node holds.
// comparison.go decides when it is refused.
//
// # Files
//
//	abi.go, interface.go, hostfuncs.go          the ABI; checks of imports and exports; host functions
//	foreign.go                                  recognises the modules of other hosts
//	wasi*.go                                    WASI
//	source.go, load.go, download.go, script.go  finds, loads and downloads modules and JavaScript
//	manifest*.go, settings.go, options.go       the manifest; a plugin's configuration; the section plugins
//	signature*.go, pack.go                      signs, verifies and packs
//	cache.go, compile.go, engine.go             compiles with wazero, and keeps machine code
//	module.go, program.go, instance.go          the types of those names
//	budget.go, step.go, pacer.go                the limits of fuel and time; the share of the processor
//	memory*.go, cleanup.go, unused.go           the memory limit; garbage; idle instances
//	stack.go, frames.go                         the stack in a guest's memory; the functions that a trap names
//	failure*.go, words.go, tail.go, stats.go    failures, plugin logs, counters
//	notices.go                                  what the node does not use of a plugin's output
//	comparison*.go, refusal.go, last.go         refuses a new version, and falls back to the last one
//	fixture.go, replay.go                       results of tests; failed calls as fixtures
package guest
