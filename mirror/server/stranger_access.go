package server

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/url"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/stranger"
	"github.com/edgecache/edgecache/registry"
)

// A publicURL is the [stranger.Access] of a view. It shares no memory with a connection.
type publicURL struct {
	server    *Server
	strangers *anonymousRequest
	shared    *anonymousRequest // that of a visitor without cookies; may be nil
}

// view returns one that has nothing of a visitor's response yet. held is what this node has of the stranger's.
func (p *publicURL) view(held *found) *stranger.View {
	in := p.strangers
	v := &stranger.View{Access: p, URL: p.server.digest(in.name), Target: in.target, Copy: stateOf(held), Declared: in.setup.ContentOf(in.target) != mirror.ContentNone}
	v.Hosts = appendHosts(nil, in.fields)
	return v
}

// appendHosts appends the names that the site has in the stranger's request.
func appendHosts(hosts stranger.Hosts, strangers mirror.Fields) stranger.Hosts {
	for _, name := range [...]string{"Host", "X-Forwarded-Host"} {
		if host := strangers.Get(name); host != "" {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// unviewed is view for a URL that no visitor has just got.
func (p *publicURL) unviewed() *stranger.View {
	held := p.strangers.held(p.server.base)
	return p.view(&held)
}

// referer returns the target of the site's page from which the visitor has come, or "". It follows [conn.nameStranger],
// and may alias the request.
func (c *conn) referer() string {
	written := c.request.get("Referer")
	if written == "" {
		return ""
	}
	if from, err := url.Parse(written); err == nil && from.Host != "" {
		return appendHosts(make(stranger.Hosts, 0, 2), c.strangers.fields).TargetOf(from)
	}
	return ""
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

func (p *publicURL) Page(target string) *stranger.View {
	in := p.strangers.at(target)
	if in == nil {
		return nil
	}
	return (&publicURL{p.server, in, p.shared.at(target)}).unviewed()
}

func (p *publicURL) Guide(target string) *stranger.View {
	if mirror.CheckTarget(target) != nil {
		return nil
	}
	in := p.strangers.setup.newAnonymousRequest(mirror.Encoded(target), p.strangers.fields.ForGuide())
	if in == nil {
		return nil
	}
	v := (&publicURL{server: p.server, strangers: in}).unviewed()
	v.Kind = stranger.File // its links count only as a guide's
	return v
}

func (p *publicURL) Locate(v *stranger.View) {
	own, shared := p.find(p.strangers, true), p.find(p.shared, true)
	v.Copy, v.Shared = stateOf(&own), shared.isResponse()
	if v.Changed, v.Differs = false, false; own.isResponse() {
		v.Via, v.Changed, v.Differs = mirror.ViaOf(own.Record), v.Got.Outdates(own.Record), v.Got.Differs(own.Record)
	}
}

// find returns the public copy for a request, which may be nil. With everywhere, it also searches the other members.
// A leaf's parent would send a stale copy as if the origin had failed.
func (p *publicURL) find(in *anonymousRequest, everywhere bool) found {
	ctx, cancel := context.WithTimeout(p.server.serving, visitTimeout)
	defer cancel()
	got := in.held(ctx)
	if everywhere && in != nil && !got.isResponse() && !in.setup.leaf && ctx.Err() == nil {
		if got = in.run(ctx, mirror.ToFallBack, mirror.Command{Task: mirror.TaskCopy}, true); got.isResponse() && got.Record.Key.Name == in.name {
			got = in.held(ctx) // a copy for an outage always counts as stale
		}
	}
	if got.isResponse() && !in.setup.isPublic(got.Record) {
		return found{err: registry.ErrNotFound}
	}
	return got
}

// isPublic reports whether anybody may get a response in an outage.
func (s *setup) isPublic(rec *registry.Record) bool {
	h := s.headOf(rec)
	return h.traits.Anonymous || h.traits.Shareable
}

func (p *publicURL) Links() (all []*stranger.Links) {
	for _, in := range [...]*anonymousRequest{p.strangers, p.shared} {
		got := p.find(in, len(all) == 0)
		if !got.isResponse() {
			continue
		}
		links := got.Record.Derived(&in.setup.pageLinks)
		if links == nil {
			links = got.Record.Derive(&in.setup.pageLinks, in.readLinks(got.Record))
		}
		all = append(all, links.(*stranger.Links))
	}
	return all
}

func (in *anonymousRequest) readLinks(rec *registry.Record) *stranger.Links {
	h := in.setup.Head(rec)
	if in.fields.AreForGuide() {
		return stranger.LinksOfGuide(in.target, h.Status, h.Header(), rec.Document)
	}
	var body io.Reader = bytes.NewReader(rec.Document)
	if h.Body.ID != "" {
		file, err := in.setup.bodies.Open(registry.Key{Registry: in.setup.Name, Name: rec.Key.Name}, h.Body.ID)
		if err != nil {
			return new(stranger.Links)
		}
		defer file.Close()
		body = file
	}
	if h.Gzip && h.Status == http.StatusOK {
		unpacked, err := gzip.NewReader(body)
		if err != nil {
			return new(stranger.Links)
		}
		body = unpacked
	}
	return stranger.LinksOf(in.target, h.Status, h.Header(), io.LimitReader(body, bodies.Short))
}

func (p *publicURL) Claim(e mirror.Command) mirror.Grant {
	return p.strangers.claim(p.server.serving, e)
}

func (p *publicURL) Note(v *stranger.View) {
	if s := p.server; s.stranger.Note(v) {
		s.start(s.stranger.Work)
	}
}

func (p *publicURL) Verify() {
	ctx, cancel := context.WithTimeout(p.server.serving, visitTimeout)
	defer cancel()
	for _, in := range [...]*anonymousRequest{p.shared, p.strangers} {
		if in != nil && ctx.Err() == nil {
			p.server.runCommand(ctx, in, mirror.Command{Task: mirror.TaskRefused}, true)
		}
	}
}

func (p *publicURL) Run(e mirror.Command, anew bool) stranger.Result {
	s, in := p.server, p.strangers
	ctx, cancel := context.WithTimeout(s.serving, visitTimeout)
	defer cancel()
	if ctx.Err() != nil {
		return stranger.Failed
	}
	if e.Task == mirror.TaskFetch {
		switch status := s.checkAdmission(ctx, in); {
		case mirror.IsFailure(status):
			return stranger.Failed
		case status == http.StatusOK && in.fields.AreForGuide(): // the handler most likely passes on the origin's
		case status != 0: // a copy may be older than the guard
			s.runCommand(ctx, in, mirror.Command{Task: mirror.TaskGone}, true)
			return stranger.Refused
		}
	}
	if in.setup.leaf { // its token may not let it invalidate the parent's copy
		held := in.held(ctx)
		anew = anew || stateOf(&held) == stranger.Invalidated
	}
	switch got := s.runCommand(ctx, in, e, anew); {
	case got.FwdStatus == http.StatusTooManyRequests:
		return stranger.Limited
	case mirror.IsFailure(got.FwdStatus):
		return stranger.Unavailable
	case got.err != nil, got.Details&registry.DetailSIE != 0, mirror.Why(got.Record) == mirror.ReasonKeepStored:
		return stranger.Failed
	case !got.isResponse():
		return stranger.Refused
	case !anew && e.Outdates(got.Record): // the disk or another node had a copy from before the view
		return p.Run(e, true)
	case !anew && (got.Hit || got.Age > visitTimeout):
		return stranger.Found
	case !e.Cookie && mirror.IsNothingLike(got.Record, e.Size):
		noteSighting(&s.warnings.unlike, in.target)
	}
	s.sites.note(in.fields)
	return stranger.Fetched
}

func stateOf(held *found) stranger.Copy {
	switch {
	case !held.isResponse():
		return stranger.Missing
	case held.Details&registry.DetailInvalidated != 0:
		return stranger.Invalidated
	case held.Stale:
		return stranger.Old
	}
	return stranger.Current
}
