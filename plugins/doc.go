// Package plugins runs the users' WebAssembly modules on a node. A [Host] has
// all of them: the filters, handlers and adapters of the configuration, and the cache of
// compiled code.
//
// # Kinds
//
// A module that runs is called a guest. There are three kinds of plugins, each
// with its own package. The rest of the node knows each only by an interface:
//
//   - Package filter asks a guest, for each request, which of the selected
//     instances the answer may contain. It is a [registry.Filter], and runs after the
//     cache, so all clients share one entry.
//   - Package adapter has a guest answer lookups. It is a [registry.Source], and so gets
//     the same flights, disk and circuit breaker as a built-in type of registry.
//   - Package internal/handler has a guest answer the requests of a mirror, which it meets
//     in package web. A handler is an entry of `filters`, so package filter loads, replaces
//     and tries it.
//
// A plugin in JavaScript is a module like any other: package script has the engine that
// is its guest. docs/extend/plugin-abi.md specifies the interface between host and guest,
// byte by byte.
//
// # The sandbox
//
// All kinds run their modules with package guest, which checks a module, its manifest and
// its signature. Package fuel makes a module count the instructions that it runs, so that
// the host can limit them. The number of pages limits its memory. A guest has no network
// of its own: the host sends an adapter's requests where package allowlist lets them go,
// and a handler's through a mirror.
//
// The host checks everything that a guest returns. An instance that trapped, ran out of
// time or broke the ABI is closed, and never used again. Only its calls fail: the cache
// keeps an adapter's earlier answers, and for a filter `on_failure` decides.
//
// # A new version
//
// The running version serves until its successor is ready. Only one change is under way
// at a time, and it has three steps:
//
//  1. [Host.Prepare] loads, compiles and starts the filters and handlers that are new. If
//     one fails, nothing changes.
//  2. Package node/trial runs the new versions, also those of adapters, beside the running ones,
//     and compares their answers. [Plan.Judge] refuses those that lose too much (trial.go).
//  3. [Plan.Commit] swaps the filters and handlers in at once, or [Plan.Abandon] drops them.
//     An adapter changes with its registry, through [Host.OpenAdapter].
//
// The cache of compiled code also keeps the modules that ran before the last change, so
// going back needs no compilation. Package rollout takes all members of a cluster through
// such a change, one after the other, with the methods in deploy.go.
//
// # Fixtures
//
// A [Test] is a file of cases that runs a module without a node, for `edgecache plugin test`.
package plugins
