// Package http has the two ports of a node. The data port answers lookups,
// lists and watches, and changes nothing itself. The admin port does the same, and
// also has the routes for operators. No other package of the node serves HTTP.
//
//   - routes.go has all routes. The other files are named after the routes that
//     they answer.
//   - serve.go does what comes before each handler: it checks the form of the
//     request, the limits and the token.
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
//   - forward.go lets another server answer, for a face.
//   - meter.go limits what the parameter filter may cost, on all routes.
//
// The package uses fasthttp. A *fasthttp.RequestCtx, and every slice that it
// returns, is used again for another request once the handler has returned. So
// none leaves this package, and none serves as a context.
package http
