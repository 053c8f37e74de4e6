package dns

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

// mostAliases is how many aliases in a row are followed.
const mostAliases = 8

// alias answers with a host name that stands in place of an address. A name has
// either one alias or records of its own, whatever type is asked for.
func (w *worker) alias(host string, ttl uint32) {
	r, before := &w.r, w.r.length()
	data := r.record(headerLength, typeCNAME, ttl)
	r.host(host)
	r.end(data)
	w.target, r.alias = host, r.keep(before)
}

// follow adds the addresses of the name that an alias stands for. Resolvers would
// ask for them, but programs that ask this server directly, or through dnsmasq, do
// not. It returns false if that name is one of this server's and has no answer at
// the moment. For any other name the alias remains, since the client may have a
// resolver that knows more.
func (w *worker) follow() bool {
	aliases := append(slices.Clip(w.aliases), string(w.q.text))
	if len(aliases) > mostAliases || slices.Contains(aliases, canonical(w.target)) {
		return true
	}
	head := reply{data: []byte{0, 0, flagRecursion, 0, 0, 1, 0, 0, 0, 0, 0, 0}}
	head.host(w.target)
	query := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(head.data, w.q.kind), classINET)
	next := w.s.newWorker()
	next.aliases, next.maxAddresses = aliases, w.maxAddresses
	reply, what := next.answer(nil, query, w.client.addr, longestReply, true)
	if to := w.s.forwarderFor(what); to != nil {
		if reply = to.forward(nil, query, "udp", plainSize); reply[2]&flagTruncated != 0 {
			reply = to.forward(nil, query, "tcp", longestReply)
		}
	}
	if what != foreign && len(reply) >= headerLength && reply[3]&15 == codeFailure {
		return false
	}
	w.copyAnswers(reply)
	return true
}

// canonical returns a name as the text of a question has it.
func canonical(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// copyAnswers appends the addresses and aliases of another reply.
func (w *worker) copyAnswers(reply []byte) {
	var p dnsmessage.Parser
	if _, err := p.Start(reply); err != nil || p.SkipAllQuestions() != nil {
		return
	}
	for {
		record, err := p.Answer()
		if err != nil {
			return // there is no other
		}
		before := w.r.length()
		if w.r.copy(&record) && !w.r.keep(before) {
			return
		}
	}
}

// copy appends a record of another reply if it is an address or an alias.
func (r *reply) copy(from *dnsmessage.Resource) bool {
	before := len(r.data)
	if !r.host(from.Header.Name.String()) {
		return false
	}
	switch body := from.Body.(type) {
	case *dnsmessage.AResource:
		r.bare(netip.AddrFrom4(body.A), from.Header.TTL)
		return true
	case *dnsmessage.AAAAResource:
		r.bare(netip.AddrFrom16(body.AAAA), from.Header.TTL)
		return true
	case *dnsmessage.CNAMEResource:
		data := r.after(typeCNAME, from.Header.TTL)
		if r.host(body.CNAME.String()) {
			r.end(data)
			return true
		}
	}
	r.data = r.data[:before]
	return false
}
