package server

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/url"
	"strings"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/mirror/stranger"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// publicPages are the [stranger.Site] of a view. They share no memory with a connection.
type publicPages struct {
	server            *Server
	strangers, shared *anonymousRequest // the requests for the view's own URL; shared may be nil
}

// addReferer gives a view the page from which its visitor has come.
func (c *conn) addReferer(v *stranger.View) {
	for _, name := range [...]string{"Host", "X-Forwarded-Host"} {
		if host := c.request.get(name); host != "" {
			v.Hosts = append(v.Hosts, strings.Clone(host))
		}
	}
	if from, err := url.Parse(strings.Clone(c.request.get("Referer"))); err == nil && from.Host != "" {
		v.Referer = v.Hosts.TargetOf(from)
	}
}

// addSite gives a view what the stranger needs to find a link to it. shared is [conn.anonymous], or nil if that was not needed yet.
func (c *conn) addSite(v *stranger.View, strangers, shared *anonymousRequest) {
	if shared == nil && v.Referer != "" {
		shared = c.anonymous()
	}
	v.Site = &publicPages{c.server, strangers, shared}
}

// at returns the same request for another target, or nil. in may be nil.
func (in *anonymousRequest) at(target string) *anonymousRequest {
	if in == nil || mirror.CheckTarget(target) != nil {
		return nil
	}
	rule := in.setup.Rule(target)
	if rule.Pass {
		return nil
	}
	return in.setup.newAnonymousRequest(rule.Target(mirror.Encoded(target)), in.fields)
}

func (p *publicPages) Page(target string) *stranger.View {
	in := p.strangers.at(target)
	if in == nil || mirror.Shown(target) != target {
		return nil
	}
	held := in.held(p.server.base)
	return p.server.letVisit(p.server.newView(in, stateOf(&held)), in, nil)
}

func (p *publicPages) Links(target string) *stranger.Links { return p.linksOf(p.strangers.at(target)) }

func (p *publicPages) SharedLinks(target string) *stranger.Links {
	return p.linksOf(p.shared.at(target))
}

// linksOf also searches the other members. A leaf's parent would send a stale copy as if the origin had failed.
func (p *publicPages) linksOf(in *anonymousRequest) *stranger.Links {
	if in == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(p.server.serving, visitTimeout)
	defer cancel()
	got := in.held(ctx)
	if !got.isResponse() && !in.setup.leaf && ctx.Err() == nil {
		got = in.run(ctx, mirror.ToFallBack, mirror.Command{Task: mirror.TaskCopy}, true)
	}
	if !got.isResponse() {
		return nil
	}
	if links := got.Record.Derived(&in.setup.pageLinks); links != nil {
		return links.(*stranger.Links)
	}
	return got.Record.Derive(&in.setup.pageLinks, in.setup.readLinks(in.target, got.Record)).(*stranger.Links)
}

func (s *setup) readLinks(target string, rec *registry.Record) *stranger.Links {
	h := s.headOf(rec)
	var page io.Reader = bytes.NewReader(rec.Document)
	switch {
	case h.traits.Kind == variant.Redirect:
		return stranger.LinksOfRedirect(target, s.Head(rec).Get("Location"))
	case h.traits.Kind != variant.Page:
		return new(stranger.Links)
	case h.Gzip:
		unpacked, err := gzip.NewReader(page)
		if err != nil {
			return new(stranger.Links)
		}
		page = io.LimitReader(unpacked, bodies.Short)
	}
	return stranger.LinksOf(target, page)
}
