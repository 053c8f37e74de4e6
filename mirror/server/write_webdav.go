package server

import (
	"net/http"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// changedByWebDAV returns the trees of URLs that a write removes or replaces (RFC 4918). Nothing tells
// a file from a collection, but no URL lies below a file.
func (c *conn) changedByWebDAV(target string, status int) []registry.Selector {
	// Many servers answer any method with a page or a redirect to their login, and any client could then erase all copies.
	// An unknown outcome erases none, but the visitors of a site must not even outdate its pages at will.
	confirmed := status == http.StatusCreated || status == http.StatusNoContent || status == http.StatusMultiStatus
	unknown := status == noAnswer || status == http.StatusBadGateway || status == http.StatusGatewayTimeout
	if !confirmed && (!unknown || c.setup.Website) {
		return nil
	}
	switch c.request.method {
	case "COPY":
		return c.changedDestination(target)
	case "MOVE":
		return append(c.setup.ChangedTree(target), c.changedDestination(target)...)
	case http.MethodDelete: // without a sign of WebDAV, the URLs below it may be resources that stay
		depth := c.request.get("Depth")
		if depth != "" && depth != "0" || status == http.StatusMultiStatus {
			return c.setup.ChangedTree(target)
		}
	}
	return nil
}

// changedDestination returns the tree that a COPY or MOVE replaces, if that belongs to this mirror.
func (c *conn) changedDestination(target string) []registry.Selector {
	link := strings.Clone(c.request.get("Destination"))
	if link == "" {
		return nil
	}
	destination := c.setup.Resolve(target, c.request.get("Host"), link)
	if destination == "" {
		return nil
	}
	changed := c.setup.ChangedTree(destination)
	// A client that reaches the mirror below a path writes that path too, unless it knows the origin's URLs.
	if below, ok := strings.CutPrefix(destination, c.route.prefix+"/"); ok {
		changed = append(changed, c.setup.ChangedTree("/"+below)...)
	}
	return changed
}
