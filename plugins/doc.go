// Package plugins runs the users' WebAssembly modules on a node. A [Host] has
// all of them: the filters and adapters of the configuration, and the cache of
// compiled code.
//
// A module that runs is called a guest. There are three kinds of plugins, each
// with its own package:
//
//   - Package filter asks a guest, for each request, which of the selected
//     instances the answer may contain.
//   - Package adapter has a guest answer lookups, like a registry.
//   - Package internal/handler has a guest answer the requests of a mirror. A handler
//     is an entry of `filters`, so package filter loads, replaces and tries it.
//
// All run their modules with package guest. Package fuel makes a module count
// the instructions that it runs, so that they can be limited. Package allowlist
// decides where the HTTP requests of an adapter may go. docs/extend/plugin-abi.md
// specifies the interface between host and guest, byte by byte.
//
// If a guest fails, only the present call fails. The host limits its CPU time, and
// the number of pages limits its memory. The host checks everything that a
// guest returns. An instance that trapped, ran out of time or broke the ABI is
// closed, and never used again.
package plugins
