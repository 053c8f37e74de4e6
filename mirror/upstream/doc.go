// Package upstream is the side of a mirror that asks the origin. Its [Source] turns
// names into requests and responses into records, and sends the requests that pass.
//
// Fetches and requests that pass take the same steps to the origin, as one list of fields (request.go). An origin's servers
// are one outbound.Servers, whose routes decide where a request goes next. If the origin is a service, service.go fills
// that list from a lookup in the node's own cache, and lets the filters choose.
//
// One pure function, [decide] in keeping.go, says whether a response is kept, whether it is reused, and who may get it.
// fetch_audience.go finds the facts that widen that audience. suspect.go keeps a maintenance page from replacing content,
// and cache/mirror.go does the same for a list whose files nobody has fetched.
package upstream
