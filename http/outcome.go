package http

import (
	"cmp"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// noteLookup notes the result of the call's query.
func (c *call) noteLookup(err error) {
	c.noteReading()
	c.outcome.NoteLookup(registry.Key{Registry: c.query.Registry, Name: c.query.Name}, &c.result.Answer, err)
	c.outcome.MaxAge, c.outcome.HasMaxAge = c.query.MaxAge, c.query.MaxAge >= 0
}

// notePart notes a list or one of many lookups, without which a face may still answer.
func (c *call) notePart(source string, a *registry.Answer, err error) {
	to := &c.outcome
	switch traffic.OfLookup(a, err) {
	case traffic.Error:
		to = &c.lack
	case traffic.Refused, traffic.Denied:
		return
	}
	to.NoteLookup(registry.Key{Registry: source}, a, err)
}

// noteView notes an answer that is made of many names.
func (c *call) noteView(stale bool) {
	c.notePart(cmp.Or(c.outcome.Source, c.registry), &registry.Answer{Hit: true, Stale: stale}, nil)
}

// notePassed notes a request that went to the server behind the node. relayed says whether
// the client gets a response in that server's name.
func (c *call) notePassed(passed traffic.Request, relayed bool) {
	switch {
	case passed.Outcome >= traffic.Aborted:
		c.lack = passed
	case relayed:
		c.outcome, c.lack = passed, traffic.Request{}
		c.outcome.Note(traffic.Pass, passed.Source, passed.Name) // a face of another program describes nothing
	}
}

// isOfClient reports whether the request is for data, and not one of operators or probes.
func (c *call) isOfClient() bool {
	if c.port == c.port.server.admin {
		return c.class == classLookup && !c.inspects() || c.class == classBatch || c.class == classWrite
	}
	return c.class != classHealth
}

// count counts a request whose answer is complete. The request of a crowd is counted for each member.
func (c *call) count() {
	if c.away || !c.isOfClient() {
		return
	}
	c.settle()
	r := &c.outcome
	if own := connOf(c.ctx); own != nil && own.crowd != nil {
		r.Source, r.Name = strings.Clone(r.Source), strings.Clone(r.Name)
		own.crowd.outcome = *r
		return
	}
	r.Client = c.reader()
	c.port.server.deps.Traffic.Count(r)
}

// settle decides the outcome by what the client gets.
func (c *call) settle() {
	r, status := &c.outcome, c.ctx.Response.StatusCode()
	switch {
	case c.lack.Outcome == traffic.None:
	case status >= fasthttp.StatusBadRequest && status != fasthttp.StatusNotFound:
		*r = c.lack
	default:
		r.Note(traffic.Stale, cmp.Or(r.Source, c.lack.Source), r.Name)
	}
	r.Writes = r.Writes || c.class == classWrite
	r.Warms = c.hasDirective(headers.Warming)
	r.Settle(status)
	if r.Source != "" {
		return
	}
	r.Source = c.registry
	if names := c.port.server.deps.RegistryNames(); len(names) == 1 && c.class != classOther {
		r.Source = names[0]
	}
}
