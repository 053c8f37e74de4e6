// Package edgecache is the kit for adapters in Go, for version 1.0 of the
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
// What a module exports is fixed when it is built. An adapter without list or
// without poll must not export them. Build it with -tags nolist, -tags nopoll
// or -tags nolist,nopoll, or leave wasm_list.go or wasm_poll.go out of your
// copy of the kit.
//
// On all other platforms the same code compiles without a host, so that go test
// can test it: see [Start] and [Exchange].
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
