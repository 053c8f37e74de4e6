package http

import (
	"context"

	"github.com/edgecache/edgecache/registry"
)

// Screening implements [face.Call].
func (c *call) Screening(in string) registry.Screening {
	return registry.ScreeningOf(c.port.server.filters(), in)
}

// Admit implements [face.Call].
func (c *call) Admit(key registry.Key) error {
	s := c.port.server
	ctx, cancel := context.WithTimeout(s.base, s.timeout)
	defer cancel()
	return s.reader.admitWrite(ctx, key, c)
}
