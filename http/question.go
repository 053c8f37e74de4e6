package http

import (
	"fmt"
	"net/netip"
	"strings"
)

// A question has all that an answer may depend on. Clients that wait with the same question
// get the same answer.
type question struct {
	port    *port
	filters *filterSet
	grant   *grant
	client  netip.Addr // invalid if the answer is the same for all
	request string     // as it came
}

// question returns the question that the request asks. It returns false if nobody else may
// answer on its connection: with TLS, fasthttp's last act would be to tell the client that
// the connection ends.
func (c *call) question(g *grant) (q question, ok bool) {
	plain, ok := c.ctx.Conn().(*conn)
	r := &c.ctx.Request
	if !ok || plain.crowd != nil || c.seen&(seenContentLength|seenTransferEncoding) != 0 || !r.Header.IsHTTP11() || r.MayContinue() {
		return q, false
	}
	q = question{port: c.port, filters: c.filterSet, grant: g, request: fmt.Sprintf("%s %s %s\r\n%s", r.Header.Method(), r.Header.RequestURI(), r.Header.Protocol(), r.Header.RawHeaders())}
	if c.port.server.reader.personal() {
		q.client = plain.addr
	}
	return q, true
}

// outdated reports whether the rights or the filters have changed since the question came.
func (q question) outdated() bool { return q.grant.revoked() || q.filters.outdated() }

// without returns the question without a header.
func (q question) without(header string) question {
	var kept strings.Builder
	for line := range strings.Lines(q.request) {
		if name, _, _ := strings.Cut(line, ":"); !strings.EqualFold(name, header) {
			kept.WriteString(line)
		}
	}
	q.request = kept.String()
	return q
}
