// Package http has the two ports of a node. The data port answers lookups, lists
// and watches, and passes writes of values on to their registry. The admin port does
// the same, and also has the routes for operators. Importers call the package httpd,
// so that nobody takes it for net/http.
//
// The package decides who may ask, and how an answer is written. What the answer is,
// and how fresh, the cache decides: a [registry.Engine] for lookups, and [Control] for
// all else. [Deps] has what the server gets from the other parts of the node.
//
// # A request
//
//  1. A port accepts the connection (port.go, conn.go). fasthttp reads its requests, and
//     http2.go hands on each stream of HTTP/2 as one such request.
//  2. serve.go checks the form of the request and the limits, finds the route in the table
//     of routes.go, and checks the token for the route's scope.
//  3. The route's handler gets the request as a call (call.go). Most files are named
//     after the routes that they answer. The handler reads the parameters into a
//     [registry.Query].
//  4. reader.go adds what the token may read, and asks the cache. Handlers read records
//     only through it, so none can forget the token's rules. The request's selection and
//     the filters then choose the instances. A name that a filter hides looks like one
//     that does not exist (reader_denials.go).
//  5. write.go writes the answer from fragments that are built once for each record, so
//     only the age and the staleness are made for each request. A hit allocates nothing.
//
// A write takes the same way up to values.go, which hands a [registry.WriteQuery] to the
// cache. From then on nothing depends on the client's connection, because the
// invalidation must follow the write even if the client hangs up.
//
// # Requests that stay open
//
// Thousands of clients may wait for the same change. crowd.go coalesces equal long polls:
// their connections wait without a handler, and the node makes the request once for all
// of them. audience.go does the same for equal watches, whose events stream.go sends.
//
// Each open request holds a grant (grant.go). When tokens or keys change, the grant is
// judged again, and revoked unless its credential still allows the same. When filters
// change, filters.go raises the indexes of the names that they cover, so that clients get
// the new verdicts. Long work, such as a client's filter expression (meter.go), runs in
// turns (turns.go), so that it cannot hold up hits.
//
// # Other protocols
//
// A face is the frontend for another protocol, such as Consul's API. It lives in a package
// of its own, and sees a request only as a [face.Call], which faces.go implements with the
// same reader. forward.go lets another server answer for a face.
//
// Mirrors and the server for Nacos's clients serve HTTP on listeners of their own.
// They and the parents of leaves use the tokens of the data port through package access,
// which access.go and access_*.go implement. The first two also get its limits and filters.
//
// Below internal, auth checks tokens, problem maps errors to status codes, clientlimit
// limits each client, readers finds out who reads a service, and toolsearch ranks
// tools and skills. Package audit writes the audit log, and package ui has the dashboard.
// Package oidc checks OIDC tokens, and this package decides what they allow.
//
// # fasthttp
//
// A *fasthttp.RequestCtx, and every slice that it returns, is used again for another
// request once the handler has returned. So none leaves this package, and none serves
// as a context. conn_state.go has the few ways to take a connection from fasthttp and
// give it back.
//
// # Tests
//
// The tests hold a running node to docs/openapi.yaml, so a new route, parameter or error
// belongs there too. TestALimitedTokenReadsNothingElse asks every route with a token that
// may read only some names.
//
// # Files
//
//	routes.go, table.go, serve.go                      all routes; matching a path; the way of a request
//	server.go, port.go, options.go, live.go            the two ports, settings and all limits of a request, what a reload changes
//	conn*.go, tls.go, http2.go                         connections and their write timeout; certificates; HTTP/2
//	call*.go, param.go, body.go, name.go               a request and its client; decoding its parameters, JSON body and name
//	lookup.go, list.go, batch.go, results*.go          lookups of one name, of all, and of a batch
//	document.go, values.go, search*.go, tools.go       documents; writes of values; search for tools and skills
//	write.go, headers.go, pieces.go                    the headers and bodies of answers
//	wait.go, crowd.go, parked.go, queue.go             blocking queries
//	watch*.go, stream*.go, audience.go, follow.go      watches, as server-sent events
//	authorize.go, tokens.go, local_token.go, grant.go  tokens and scopes; how long a request may stay open
//	access*.go, browser.go                             the same for other listeners; checks of Origin and Host
//	reader.go, reader_*.go, filters.go, verdicts.go    applies filters and a token's rules to answers
//	meter.go, judgement.go, turns.go                   the time limit of filter expressions and other long work
//	faces*.go, forward.go, views.go                    the frontends for other protocols
//	invalidate*.go, refresh.go, selectors*.go          invalidation and refresh, their timeouts, selectors and hints
//	health.go                                          /healthz and /readyz
//	inspect*.go, explanation*.go, coverage.go          status, entries, explanations, the outage forecast
//	stats.go, outcome.go, history.go                   counts of requests
//	busiest.go, readers.go                             who reads what
//	admin.go, debug.go, dashboard.go, audit*.go        metrics, profiles, the dashboard, the audit log
//	members.go, fleet.go, keyring.go, freeze.go        the admin routes of those names
//	reload.go, rollout.go, plugin_debug.go             reloads; deploys and logs of plugins
package http
