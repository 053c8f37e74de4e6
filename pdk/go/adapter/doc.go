// Package edgecache is the kit for adapters in Go, for version 1.3 of the
// plugin ABI (docs/extend/plugin-abi.md).
//
// An adapter answers look-ups from a registry. It registers itself with
// [Adapter], in an init function:
//
//	func init() { edgecache.Adapter(start, lookup, list, poll) }
//
//	func main() {}
//
// It is built in the same way as a filter:
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -ldflags='-s -w' -o x.wasm .
//
// list and poll may be nil. A host before ABI 1.4 still calls a nil list, which then
// fails as unsupported. For such a host, -tags nolist leaves the export out.
//
// A module imports only what the adapter calls, so it runs on a host with ABI 1.0
// unless it uses [Secret], [LookupDNS], [Body] or one of these packages:
//
//   - socket connects by TCP, TLS or a Unix socket, and gives a net.Conn.
//   - stream registers a [Watch], which stays connected and reports each change at once.
//   - httpclient lets net/http, and libraries that use it, send through the host.
//
// On all other platforms the same code compiles without a host, so that go test
// can test it: see [Start], [Exchange] and [StartWatch].
//
// [Response.JSON] reads an answer while it arrives, [JSON.Fields] reads one of
// its objects into variables, and [NewRecord] makes the answer to a look-up.
// They reuse their memory from one call to the next. So they make little
// garbage, which matters because a module's garbage collector runs during its
// calls.
//
// An adapter reads what others wrote. Whatever its registry sends, it should
// return an error that says which field was wrong, and answer [NotFound] only
// if the registry said so. A panic ends the instance of the module.
package edgecache
