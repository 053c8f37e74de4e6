// Package edgecache is the kit for filters in Go, for version 1.2 of the plugin
// ABI (docs/extend/plugin-abi.md). The kit for adapters is the package adapter.
//
// A filter registers itself with [Filter], in an init function:
//
//	func init() { edgecache.Filter(start, decide) }
//
//	func main() {}
//
// It is built with
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags='-s -w' -o x.wasm .
//
// On all other platforms the same code compiles without a host, so that go test
// can test it: see [Request] and [Sample].
//
// The strings that the kit returns never change, so a filter may keep them, for
// example as keys of a map. A string of a record holds on to the memory of all
// texts of that record; strings.Clone avoids that.
//
// decide may allocate, but is faster if it does not: when garbage has filled the
// module's memory, a request waits while the host starts a fresh instance.
package edgecache
