// Package dns answers DNS queries for services, as a Consul agent does, so that
// programs find services without any client of a registry.
//
// These names lie below each domain of [Options]:
//
//	web.service               instances of web: A, AAAA, SRV
//	v1.web.service            only those with the tag v1
//	_web._tcp.service         the same by RFC 2782; _v1 in place of _tcp is a tag
//	web.service.grpc.port     SRV with the port that is named grpc
//	host-1.node               the address of a machine on which instances run
//	0a000001.addr             10.0.0.1, for the targets of SRV records
//
// Each may end in a datacenter, as web.service.dc2 does, and then only the
// registries of that datacenter answer. Names that only Consul knows are passed on
// to it, or refused.
//
// # What an answer says
//
// The server keeps no records. It looks each service up in the cache, through the same
// [registry.Answerer] as the data port, so filters apply. They see the client's address
// and zone, but no header and no token.
//
// An answer says what the node knows. Its TTL is at most the freshness that the record has
// left. In an outage it is 30 s (RFC 8767), but never more than the record may still be
// served. NXDOMAIN means that every registry said no. If nobody can know at the moment,
// the answer is SERVFAIL. Unlike in Consul, a service without a healthy instance is
// NOERROR, because after NXDOMAIN resolvers may take all names below it for missing
// (RFC 8020).
//
// # A query
//
//  1. socket.go reads it over UDP, or server.go over TCP, and question.go parses it.
//  2. name.go finds out what the name stands for. Package datacenter says which
//     registries the name of a datacenter means.
//  3. service.go decides which service is meant, looks it up, and chooses the TTL. DNS
//     ignores case and registries may not, so spellings.go keeps the names that have
//     capitals. Registries have no lookup for a machine, so nodes.go finds it in the services.
//  4. instances.go writes the records from a layout that is made once for each record of
//     the cache (layout.go), and reply.go has the wire format. The weights of SRV records
//     come from package weights.
//
// A worker (answer.go) takes a query through these steps, and keeps its buffers for the
// next one. Over UDP, it first tries on the goroutine that reads the socket, where it asks
// no registry and waits for no slow filter. Such an answer from memory allocates nothing,
// except in x/net for the client's address. Any other query is answered again on a
// goroutine of its own, which may wait.
//
// # Other names
//
// forward.go passes names outside the domains on to the resolvers in Options.Forward, but
// only for the networks that guests.go allows, so that the node is no open resolver. It
// passes names that only Consul knows on to Options.Consul, unless Consul's answer could
// show what a filter hides. Equal queries share one exchange.
//
// # Files
//
//	server.go, options.go              the server, TCP, settings and the timeout
//	socket*.go                         UDP
//	answer.go                          takes a query through its steps
//	question.go, reply.go              the wire format; truncation
//	name.go, spellings.go, view.go     what a name stands for; case; lists of services
//	service.go                         looks a service up, and chooses the TTL
//	instances.go, layout.go, alias.go  A, AAAA and SRV records, and how many; CNAME
//	nodes.go, machine.go               names of machines
//	forward*.go, guests.go             forwarding, its health, and who may use it
//	count.go                           counts outcomes
package dns
