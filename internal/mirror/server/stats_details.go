package server

import (
	"hash/maphash"
	"net/http"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// The forecast advises a setting only if that would have helped. This file finds out what it needs
// to know for that, and runs only for the requests that its sample takes.

// mostDigested bounds the bytes of a body that are compared.
const mostDigested = 64 << 10

// describeStored notes the content of a response, so that the forecast can tell whether a part of its name has mattered.
func (c *conn) describeStored(d *traffic.Details, h *head, rec *registry.Record) {
	if !c.request.reads() || h.Status != http.StatusOK {
		return
	}
	switch seed, size := c.server.headers.seed, len(rec.Document); {
	case size > 0 && size <= mostDigested:
		d.Content = maphash.Bytes(seed, rec.Document)
	case h.ETag != "":
		d.Content = maphash.String(seed, h.ETag)
	}
}
