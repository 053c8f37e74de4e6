package server

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// completePull stores what other clients of a container registry need to reach a manifest that has
// just been fetched. Docker and containerd go on by its digest, which skopeo never asks for. Docker
// and skopeo begin at /v2/, which containerd never asks for.
func (c *conn) completePull(got *found) {
	isNew := !got.Hit && !got.Stale && got.own.Status != http.StatusNotModified
	if !isNew || c.query.Private {
		return
	}
	target, rec := c.request.target, got.Record
	folder := target[:strings.LastIndexByte(target, '/')+1]
	digest, said := rec.Metadata.Get("Docker-Content-Digest")
	isManifest := said && strings.HasPrefix(target, "/v2/") && strings.HasSuffix(folder, "/manifests/")
	if !isManifest || strings.Contains(target, "?") || mirror.Status(rec) != http.StatusOK {
		return
	}
	fields := slices.Clone(c.fieldsForOrigin())
	if target != folder+digest && digest == fmt.Sprintf("sha256:%x", sha256.Sum256(rec.Document)) {
		c.storeImplied(folder+digest, fields, &mirror.Implied{Header: c.setup.Head(rec).Header(), Body: rec.Document})
	}
	if ttl, _ := c.setup.Rule("/v2/").TTLOf(http.StatusOK); ttl == 0 { // a working origin must answer that itself, perhaps with a challenge
		header := http.Header{"Content-Type": {"application/json"}, "Docker-Distribution-Api-Version": {"registry/2.0"}}
		c.storeImplied("/v2/", slices.DeleteFunc(fields, func(f mirror.Field) bool { return f.Name == "Accept" }), &mirror.Implied{Header: header, Body: []byte("{}")})
	}
}

// storeImplied stores a response in the background, unless the cache has one. A leaf asks its parent instead.
func (c *conn) storeImplied(target string, fields mirror.Fields, response *mirror.Implied) {
	o := c.setup
	q := &registry.Query{Name: string(o.AppendDigest(o.AppendName(nil, target, fields), fields)), MaxAge: -1, OnlyCached: true, Aside: true, Timeout: glanceTimeout}
	if registry.CheckName(q.Name) != nil || o.Rule(target).Pass {
		return
	}
	if _, err := c.guest.Lookup(c.server.base, q); err == nil {
		return
	}
	ctx, ticket := o.NewTicket(c.server.base, q.Name, fields)
	q.OnlyCached, ticket.Purpose, ticket.Implied = false, mirror.ToPrefetch, response
	ticket.Take()
	_, _ = c.guest.Lookup(ctx, q) // nobody waits for it
}
