// Package handler is the kit for handlers in Go, for version 1.5 of the plugin
// ABI (docs/extend/handlers.md).
//
// A handler is an [net/http.Handler] in front of a mirror. It registers itself
// with [Handle], in an init function, and is built in the same way as a filter:
//
//	func init() { handler.Handle(nil, mux) }
//
//	func main() {}
//
// It fetches through the cache with [Client], [Transport] or
// http.DefaultTransport. A URL is a path of the handler's own mirror, or has the
// name of another mirror as its host. All goroutines stand still during a fetch,
// and none may outlast its request.
//
// A clone of http.DefaultTransport fetches too, while it keeps its dialers. It needs
// a URL with a host, ignores [Inherited] and [WithCaching], and reads both bodies whole.
//
// A handler that only decides who may ask calls [Admit]: see [Guard].
//
// # Headers
//
// The request has the headers that needs.headers of the manifest lists, or all
// if there is no such list. The response depends on each of them, so list few.
//
// The request's Header also has the key [Inherited]. A fetch with that Header, or
// with a clone, carries the client's other headers too. Header.Del cannot remove
// a header that the handler was not shown. List it in needs.headers, or set its
// key to nil.
//
// # Bodies
//
// A body stays outside the module until it is read, and may have any size then.
// That holds for the client's body in a fetch, for io.Copy(w, response.Body), and
// for [Proxy]. A body that the handler reads or writes may take an eighth of the
// module's memory, which by default is 32 MiB.
//
// On all other platforms the same code compiles without a host, so that go test
// can test it: see [Host].
package handler
