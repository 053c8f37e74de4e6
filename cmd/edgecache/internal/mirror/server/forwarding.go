package server

import (
	"context"
	"net/http"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// These methods only forward to the parts that do the work.

func (c *conn) explain(err error) *refusal { return c.server.explain(err) }

func (c *conn) otherCredential() string        { return c.setup.otherCredential(&c.request) }
func (c *conn) hasOnlyCookies() bool           { return c.setup.hasOnlyCookies(&c.request) }
func (c *conn) countWrite(resp *http.Response) { c.meter().countWrite(resp) }
func (c *conn) noteRestriction(held, got *found) {
	c.server.warnings.noteRestriction(&c.transaction, held, got)
}

func (c *conn) keepBytesUnlessIndex(resp *outbound.Reply) { c.relinking.keepBytesUnlessIndex(resp) }
func (c *conn) restoreLinks() error                       { return c.relinking.restoreLinks(c.takeContent) }
func (c *conn) sendRanged(ctx context.Context, r mirror.Passed) (*outbound.Reply, error) {
	return c.setup.passRanged(ctx, r, c.relinking.withheld)
}

func (c *conn) mode() web.Mode                            { return c.inner.mode() }
func (c *conn) isKeyed() bool                             { return c.inner.isKeyed() }
func (c *conn) lacksConfirmation(a *registry.Answer) bool { return c.inner.lacksConfirmation(a) }
func (c *conn) appendSet(dst []setField) []setField       { return c.chain.appendSet(dst) }
func (c *conn) withWishes(changed []registry.Selector) []registry.Selector {
	return c.chain.withWishes(changed)
}
