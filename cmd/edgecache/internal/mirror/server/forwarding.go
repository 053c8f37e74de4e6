package server

// These methods only forward to the parts that do the work.

func (c *conn) explain(err error) *refusal { return c.server.explain(err) }
