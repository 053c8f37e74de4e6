package server

import (
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// completePull stores what other clients of a container registry need to reach a manifest that has
// just been fetched or confirmed. Docker and containerd go on by its digest, which skopeo never asks for. Docker
// and skopeo begin at /v2/, which containerd never asks for.
func (c *conn) completePull(got *found) {
	if got.Hit || got.Stale || c.query.Private {
		return
	}
	target, manifest := c.setup.ByDigest(got.Record)
	if manifest == nil {
		return
	}
	fields := slices.Clone(c.fieldsForOrigin())
	if target != c.request.target {
		c.storeImplied(target, c.setup.WithCommonAccept(target, fields), manifest)
	}
	if ttl, _ := c.setup.Rule("/v2/").TTLOf(http.StatusOK); ttl == 0 && !c.setup.ContainerRegistry { // a working origin must answer that itself, perhaps with a challenge
		header := http.Header{"Content-Type": {"application/json"}, "Docker-Distribution-Api-Version": {"registry/2.0"}}
		c.storeImplied("/v2/", slices.DeleteFunc(fields, func(f mirror.Field) bool { return f.Name == "Accept" }), &mirror.Implied{Header: header, Body: []byte("{}")})
	}
}

// storeImplied stores a response in the background, unless the cache has one. A leaf asks its parent instead.
func (c *conn) storeImplied(target string, fields mirror.Fields, response *mirror.Implied) {
	o := c.setup
	q := &registry.Query{Name: string(o.AppendDigest(o.AppendName(nil, target, fields), fields)), MaxAge: -1, OnlyCached: true, Aside: true, Timeout: peekTimeout}
	if registry.CheckName(q.Name) != nil || o.Rule(target).Pass {
		return
	}
	if _, err := c.guest.Lookup(c.server.base, q); err == nil {
		return
	}
	ctx, ticket := o.NewTicket(c.server.base, q.Name, fields)
	q.OnlyCached, ticket.Purpose, ticket.Implied = false, mirror.ToPrefetch, response
	ticket.Target = strings.Clone(c.request.target)
	ticket.Take()
	_, _ = c.guest.Lookup(ctx, q) // nobody waits for it
}
