package server

import (
	"io"

	"github.com/edgecache/edgecache/internal/mirror"
)

// queries reports whether the request is a read with a body. It judges the target as [conn.admit] will leave it.
func (c *conn) queries() bool {
	r := &c.request
	return !r.reads() && c.setup.Queries(r.method, mirror.Encoded(mirror.WithoutSingleDots(r.target)))
}

// readWithContent answers a read whose body is a part of its name. One with a longer body passes.
func (c *conn) readWithContent() error {
	r := &c.request
	if r.length > mirror.MaxContent {
		return c.pass(reasonName)
	}
	defer c.endUpload()
	if err := c.beginUpload(); err != nil {
		return err
	}
	if c.upload != nil {
		var err error
		if c.content, err = io.ReadAll(io.LimitReader(c.upload, mirror.MaxContent+1)); err != nil {
			return err
		}
	}
	if len(c.content) > mirror.MaxContent {
		return c.pass(reasonName)
	}
	r.dropHopByHop() // before the content takes its type from the headers
	r.fields, r.length = r.fields.WithContent(r.method, c.content), int64(len(c.content))
	return c.readWithinBudget()
}
