// Package http has the two ports of a node. The data port answers lookups, lists
// and watches, and passes writes of values on to their registry. The admin port does
// the same, and also has the routes for operators. Importers call the package httpd,
// so that nobody takes it for net/http.
//
// Mirrors and the server for Nacos's clients serve HTTP on listeners of their own.
// They and the parents of leaves use the tokens of the data port through package door,
// which door.go and door_*.go implement. The first two also get its limits and filters.
//
// # Files
//
//   - routes.go has all routes. Most other files are named after the routes that
//     they answer.
//   - serve.go does what comes before each handler: it checks the form of the
//     request, the limits and the token.
//   - reader.go is the only way from a request to the cache, and applies what the
//     token may read. reader_errors.go and health.go decide what errors and
//     /readyz tell a caller with limited rights.
//   - grant.go judges open requests again when tokens or keys change, and filters.go
//     makes them look again when filters do.
//   - write.go writes the answer to a lookup. pieces.go writes long answers without
//     a copy for each client.
//   - stream.go sends the events of a watch.
//   - crowd.go lets clients with the same request wait for one answer, and
//     audience.go lets them watch one stream.
//   - port.go accepts connections.
//   - conn.go is a client's connection, and conn_state.go has the few ways to take
//     it from fasthttp and give it back.
//   - http2.go gives each stream of HTTP/2 to serve.go.
//   - forward.go lets another server answer, for a face.
//   - meter.go limits what the parameter filter may cost, on all routes.
//   - search_survey.go finds the records that a caller may search.
//
// Below internal, auth checks tokens, problem maps errors to status codes, clientlimit
// limits each client, readers finds out who reads a service, and toolsearch ranks
// tools and skills. Package audit writes the audit log, and package ui has the dashboard.
// Package oidc checks OIDC tokens, and this package decides what they allow.
//
// # A lookup
//
// A handler reads the name and the parameters into a [registry.Query], adds what the
// token may read, and asks the cache. The selection of the request and the filters then
// choose the instances. The answer is written from fragments that are built once for each
// record, so only the age and the staleness are made for each request.
//
// # A write
//
// values.go checks the scope, refuses web pages, and hands a [registry.WriteQuery] to
// the cache. From then on nothing depends on the client's connection, because the
// invalidation must follow the write even if the client hangs up.
//
// # fasthttp
//
// A *fasthttp.RequestCtx, and every slice that it returns, is used again for another
// request once the handler has returned. So none leaves this package, and none serves
// as a context.
//
// # Tests
//
// The tests hold a running node to docs/openapi.yaml, so a new route, parameter or error
// belongs there too. TestALimitedTokenReadsNothingElse asks every route with a token that
// may read only some names.
package http
