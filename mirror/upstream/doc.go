// Package upstream is the side of a mirror that asks the origin. Its [Source] turns
// names into requests and responses into records, and sends the requests that pass.
//
// Fetches and requests that pass take the same steps to the origin, as one list of fields (request.go). An origin's servers
// are one outbound.Servers, whose routes decide where a request goes next. If the origin is a service, service.go fills
// that list from a lookup in the node's own cache, and lets the filters choose.
//
// One pure function, [decide] in keeping.go, says whether a response is kept, whether it is reused, and who may get it.
// fetch_audience.go finds the facts that rule out a ticket. suspect.go keeps a maintenance page from replacing content,
// and cache/mirror.go does the same for a list whose files nobody has fetched.
//
// # Files
//
//	source.go, request.go             the Source; the steps of each request to the origin
//	send*.go                          passes a request, follows redirects and links to packages
//	fetch*.go                         a fetch for the cache: its body, audience and last copy; a leaf's range
//	keeping.go, suspect.go            whether a response is stored, and for whom; maintenance pages
//	freshness*.go                     the TTL and stale windows, by headers, rules or content
//	timeout.go, body.go, resume.go    the timeouts for head and body; resumes a broken download
//	quota.go                          the origin's rate limit, and the pause after it
//	servers*.go                       failover among the origin's servers; connection pools
//	service*.go                       an origin that is a service; its deploys
//	hosts*.go                         second hosts, and hosts to which a registry redirects
//	auth.go, login*.go, refusal*.go   the node's login, bearer tokens, a refused credential
//	identity*.go                      which settings and login a stored response belongs to
//	manifest.go, digest.go, batch.go  container manifests and their digests; Git LFS
//	put.go, trial.go                  what a handler stores; whether other settings would store
package upstream
