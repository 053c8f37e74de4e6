// Package dns answers DNS queries for services, as a Consul agent does, so that
// programs find services without any client of a registry.
//
// These names lie below each domain of [Options]:
//
//	web.service               instances of web: A, AAAA, SRV
//	v1.web.service            only those with the tag v1
//	_web._tcp.service         the same by RFC 2782; _v1 in place of _tcp is a tag
//	host-1.node               the address of a machine on which instances run
//	0a000001.addr             10.0.0.1, for the targets of SRV records
//
// Each may end in a datacenter, as web.service.dc2 does, and then only the
// registries of that datacenter answer. Names that only Consul knows are passed on
// to it, or refused.
//
// An answer says what the node knows. In an outage it has a TTL of 30 s (RFC 8767).
// NXDOMAIN means that every registry said no. If nobody can know at the moment,
// the answer is SERVFAIL. Unlike in Consul, a service without a healthy instance is
// NOERROR, because after NXDOMAIN resolvers may take all names below it for missing
// (RFC 8020).
//
// Most queries are answered on the goroutine that reads the socket: socket.go
// reads them, question.go parses them, name.go finds out what they ask for,
// service.go and nodes.go look that up, and reply.go writes the answer. None of
// these allocates; x/net does for the client's address. A query for which a
// registry or another server (forward.go) must be asked gets a goroutine of its own.
//
// service.go also decides which service a name means, and the TTL of the answer. The
// weights of SRV records come from package weights, and package datacenter says what the
// name of a datacenter means.
package dns
