package server

import "net/http"

// These methods only forward to the parts that do the work.

func (c *conn) explain(err error) *refusal { return c.server.explain(err) }

func (c *conn) otherCredential() string        { return c.setup.otherCredential(&c.request) }
func (c *conn) hasOnlyCookies() bool           { return c.setup.hasOnlyCookies(&c.request) }
func (c *conn) countWrite(resp *http.Response) { c.meter().countWrite(resp) }
func (c *conn) noteRestriction(held, got *found) {
	c.server.warnings.noteRestriction(&c.transaction, held, got)
}
