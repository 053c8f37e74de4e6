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
// decide must not allocate. What it allocates is collected only while the host
// has no calls for the filter, and the memory of a module never shrinks.
package edgecache
