// Package guest loads and runs WebAssembly modules, for filters and adapters
// alike. The names and numbers of the ABI are in abi.go.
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
// Each call has a limited amount of fuel. If a guest does something wrong, the
// call returns a [Failure] with a text for the plugin's author. After that, the
// instance must not be used again.
package guest
