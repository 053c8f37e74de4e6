package dns

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"

	"golang.org/x/sync/singleflight"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	mostForwarded = 2048 // queries over UDP that wait for one forwarder at a time
	forwardedSize = 8192 // of a reply over UDP, for which each of them may hold a buffer
	optionSubnet  = 8    // of EDNS: the network of the client (RFC 7871)
)

// A forwarder passes queries on to other servers. Equal queries share one exchange,
// so a query that comes back through a loop of forwarders goes no further.
type forwarder struct {
	s       *Server
	servers []string
	list    *outbound.Servers
	places  chan struct{} // has an element for each query over UDP that waits

	unanswered unanswered
	flights    singleflight.Group // by network and query
}

func newForwarder(s *Server, servers []string) *forwarder {
	return &forwarder{s: s, servers: servers, list: outbound.NewServers(len(servers)), places: make(chan struct{}, mostForwarded)}
}

// forwarderFor returns who must answer a query with this outcome, or nil.
func (s *Server) forwarderFor(what outcome) *forwarder {
	switch what {
	case foreign:
		return s.resolvers
	case passedOn:
		return s.consul
	}
	return nil
}

// forward appends the answer to a sound query, which has at most limit bytes.
func (f *forwarder) forward(dst, query []byte, network string, limit int) []byte {
	var q question
	q.parse(query)
	if network == "udp" {
		limit = min(limit, forwardedSize)
	}
	answer := f.share(network, outgoing(query, &q, limit), q.end, limit)
	if answer != nil && len(answer) <= limit {
		begin := len(dst)
		dst = append(dst, answer...)
		copy(dst[begin:], query[:2])
		if hasQuestion(answer) { // as the client has spelled it
			copy(dst[begin+headerLength:], query[headerLength:q.end])
		}
		return dst
	}
	var r reply
	r.start(dst, query, &q, limit, len(f.s.o.Forward) > 0)
	r.data[r.begin+2] &^= flagAuthority
	if answer != nil {
		r.truncate()
		return r.finish(codeOK)
	}
	r.explains = explainNetwork
	return r.finish(codeFailure)
}

// outgoing returns a query without what differs among clients that ask the same:
// the ID, the case of the name, and the options of EDNS that are for one hop only
// (RFC 6891, section 6.1.1), such as cookies. A signed query keeps all but its ID.
func outgoing(query []byte, q *question, limit int) []byte {
	if q.signed {
		return append([]byte{0, 0}, query[2:]...)
	}
	out := append([]byte{0, 0, query[2], query[3], 0, 1, 0, 0, 0, 0, 0, 0}, query[headerLength:q.end]...)
	for i := headerLength; i < q.end-4; i++ {
		out[i] = lower(out[i])
	}
	if !q.edns {
		return out
	}
	subnet, flags := option(q.options, optionSubnet), byte(0)
	if q.secure {
		flags = 0x80
	}
	out[11] = 1
	out = append(out, 0, 0, typeOPT, byte(limit>>8), byte(limit), 0, 0, flags, 0)
	return append(binary.BigEndian.AppendUint16(out, uint16(len(subnet))), subnet...)
}

// option returns an option of EDNS with its code and its length, or nil.
func option(options []byte, code uint16) []byte {
	for len(options) >= 4 {
		end := 4 + int(binary.BigEndian.Uint16(options[2:]))
		if end > len(options) {
			break
		}
		if binary.BigEndian.Uint16(options) == code {
			return options[:end]
		}
		options = options[end:]
	}
	return nil
}

// share returns the answer to a query whose question ends at end, or nil. Other
// callers may get the same bytes.
func (f *forwarder) share(network string, query []byte, end, limit int) []byte {
	reply, _, _ := f.flights.Do(network+string(query), func() (any, error) {
		return f.ask(&exchange{network: network, query: query, end: end, limit: limit}), nil
	})
	return reply.([]byte)
}

// ask asks the servers in turn, and returns the first answer. One that fails or
// refuses counts only if no other server has a better one, as in the C library.
// The next query begins with the server that answered, so that a dead one holds up
// only the first.
func (f *forwarder) ask(e *exchange) (last []byte) {
	ctx, cancel := context.WithTimeout(f.s.ctx, f.s.o.Timeout)
	defer cancel()
	var failure error
	f.list.Try(ctx, func(share context.Context, at int) bool {
		reply, err := e.with(share, f.servers[at])
		if err != nil {
			failure = fmt.Errorf("%s: %w", f.servers[at], cmp.Or(share.Err(), err)) // a timeout closes the socket
			return false
		}
		last = reply
		code := reply[3] & 15
		return code != codeFailure && code != codeRefused
	})
	if last != nil {
		failure = nil
	}
	f.unanswered.note(failure)
	return last
}
