package server

import (
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/traffic"
)

// maxSampledHeaders bounds the bytes of headers that the sample keeps for one read.
const maxSampledHeaders = 1 << 10

// sampledHeaders returns what a [mirror.Negotiation] needs to find the copies of the present read, unless its name shows all
// of that. unkeyed is [mirror.Head.Unkeyed] of the response.
func (c *conn) sampledHeaders(unkeyed []string) (none traffic.Headers) {
	if c.query.Name == "" || !mirror.NeedsTicket(c.query.Name) && len(unkeyed) == 0 {
		return none
	}
	fields, lines := c.request.fields, make([]byte, 0, maxSampledHeaders) // it stays on the stack
	if slices.Contains(unkeyed, "X-Forwarded-For") {
		fields = c.fieldsForOrigin()
	}
	for _, f := range fields {
		role := c.setup.RoleOf(f)
		selects := role == mirror.RoleHarmless && slices.Contains(unkeyed, f.Name)
		if role != mirror.RoleVary && role != mirror.RoleHashed && !selects {
			continue
		}
		fits := len(lines)+len(f.Name)+len(f.Value)+len(":\n") <= maxSampledHeaders
		if !fits || !f.IsHeader() { // a body, or the mark of a handler, may have a secret
			return none
		}
		lines = traffic.AppendHeader(lines, f.Name, f.Value)
	}
	return traffic.InternHeaders(lines)
}
