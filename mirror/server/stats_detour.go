package server

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/linkscan"
	"github.com/edgecache/edgecache/registry"
)

// The node never sees a download for which a link or a redirect has sent the client past the mirror. So the
// forecast blames the response that did so. This file runs only for the requests that the sample takes.

const (
	maxDetours = 4 // of one record
	maxHost    = 260
)

// detours are those of one record. The first request that needs them finds them, and no other waits for that.
type detours struct {
	of      linkSource
	claimed atomic.Bool
	found   atomic.Pointer[[]traffic.Detour]
	scan    traffic.Scan // for the requests that come before found is set
}

// A linkSource says how much the node knows of a response's links.
type linkSource uint8

const (
	declaredLinks linkSource = iota // a redirect, an index or a batch of LFS
	fileJSON                        // it is content, so it may be an index that no rule calls one
	otherJSON                       // an API names files that its clients never fetch, so only links to the mirror's own hosts count
)

func (d *detours) set(found []traffic.Detour, own ownHosts) {
	d.found.Store(&found)
	d.scan.Finish(own.firstOther(found))
}

// detoursFor returns nil for a record that cannot send clients elsewhere for content.
func (s *setup) detoursFor(name string, h *head) *detours {
	content := s.ContentOfName(name)
	moved := mirror.IsRedirect(h.Status) && (content != mirror.ContentNone || mirror.IsPackage(name) && !s.Website)
	listing := content == mirror.ContentIndex || strings.Contains(name, "/info/lfs/objects/batch#")
	switch {
	case moved || listing && h.Status == http.StatusOK:
		return new(detours)
	case h.Status != http.StatusOK || s.Website || s.Strict || !isJSON(name, h):
	case content != mirror.ContentNone:
		return &detours{of: fileJSON}
	case !s.RuleOfName(name).ReplaceLinks:
		return &detours{of: otherJSON}
	}
	return nil
}

// isJSON also goes by the name, because buckets give most files no type of their own.
func isJSON(name string, h *head) bool {
	path := name[:max(strings.IndexAny(name, "?#"), 0)]
	return strings.Contains(h.Get("Content-Type"), "json") || strings.HasSuffix(path, ".json")
}

// noteStoredDetour notes where a record sends the client. It allocates only at the first call for a head.
func (m *meter) noteStoredDetour(h *head, rec *registry.Record) {
	if h.detours == nil {
		return
	}
	if h.detours.claimed.CompareAndSwap(false, true) {
		h.detours.claimed.Store(m.findDetours(h, rec))
	}
	if found := h.detours.found.Load(); found != nil {
		m.noteDetour(*found)
	} else if h.detours.of != otherJSON { // hardly any has a detour, so it does not fail meanwhile
		m.counted.Scan = &h.detours.scan
	}
}

// notePassedDetour notes where a response that is not stored redirects the client.
func (m *meter) notePassedDetour(why mirror.Reason, resp *http.Response) {
	ofResponse := why == mirror.ReasonStatus || why == mirror.ReasonPrivate
	isDownload := m.request.reads() && m.inner == nil && !m.setup.Website
	if ofResponse && isDownload && mirror.IsRedirect(resp.StatusCode) {
		m.noteDetour(m.detoursOfRedirect(resp.Header.Get("Location")))
	}
}

func (m *meter) noteDetour(found []traffic.Detour) {
	m.counted.Detour = m.ownHosts().firstOther(found)
	m.server.logDetour(m.counted.Detour)
}

// ownHosts lead a client to this node. An origin may know the mirror's URL, and write that.
type ownHosts struct {
	host, forwarded string
	names           []string
}

func (m *meter) ownHosts() ownHosts {
	return ownHosts{m.request.get("Host"), m.request.get("X-Forwarded-Host"), m.setup.ServerNames}
}

func (o ownHosts) clone() ownHosts {
	return ownHosts{strings.Clone(o.host), strings.Clone(o.forwarded), o.names}
}

// firstOther returns the first detour that does not lead to this node, or nil.
func (o ownHosts) firstOther(found []traffic.Detour) *traffic.Detour {
	for i := range found {
		_, host, _ := strings.Cut(found[i].To, "//")
		isHost := func(other string) bool {
			return strings.EqualFold(mirror.WithoutUsualPort(other), mirror.WithoutUsualPort(host))
		}
		if !isHost(o.host) && !isHost(o.forwarded) && !slices.ContainsFunc(o.names, isHost) {
			return &found[i]
		}
	}
	return nil
}

func (m *meter) detoursOfRedirect(location string) []traffic.Detour {
	_, _, known := mirror.CutLink(location, m.links.replacedLinks())
	if !linkscan.HasHost(location) || known && m.links.base != "" { // see [relinking.relinkHead]
		return nil
	}
	finder := m.detourFinder(true)
	finder.add(location)
	return finder.found
}

// findDetours sets the detours of a head, now or later. It returns false if another request must try again.
func (m *meter) findDetours(h *head, rec *registry.Record) bool {
	switch {
	case h.Status != http.StatusOK:
		location, _ := rec.Metadata.Get("Location")
		h.detours.set(m.detoursOfRedirect(location), m.ownHosts())
	case mirror.AsksToUpload(m.request.target, m.content),
		h.detours.of != declaredLinks && !m.setup.isIndex(m.request.target, m.setup.Head(rec).Header()): // clients check its bytes
		h.detours.set(nil, m.ownHosts())
	default:
		return m.scanIndex(h, rec)
	}
	return true
}

// A detourFinder collects the hosts of one response's links.
type detourFinder struct {
	setup       *setup
	redirect    bool
	wouldFollow bool // to a host that is listed
	lacksRule   bool // no rule replaces the links
	found       []traffic.Detour
}

func (m *meter) detourFinder(redirect bool) detourFinder {
	return detourFinder{setup: m.setup, redirect: redirect, wouldFollow: m.request.reads() && (redirect || m.links.mark != "")}
}

// add takes the host of a link, unless that is known or invalid. All else in a link may be a secret.
func (f *detourFinder) add(link string) {
	u, err := url.Parse(link)
	if err != nil || !isPlainHost(u.Host) || len(u.Host) > maxHost {
		return
	}
	u.Scheme, u.User = cmp.Or(u.Scheme, "https"), nil
	to := u.Scheme + "://" + u.Host
	if !slices.ContainsFunc(f.found, func(d traffic.Detour) bool { return d.To == to }) {
		unserved, outside := f.wouldFollow && !f.setup.hosts.Have(u), f.setup.IsBeyondLogin(u)
		if f.lacksRule {
			unserved = !f.isServed(link)
		}
		f.found = append(f.found, traffic.Detour{To: to, Redirect: f.redirect, Unlisted: unserved && !outside, Outside: unserved && outside, LacksRule: f.lacksRule})
	}
}

// isServed reports whether a link leads to the origin or to a second host.
func (f *detourFinder) isServed(link string) bool {
	_, _, served := mirror.CutLink(link, f.setup.links)
	return served
}

// loggedHosts are the hosts of detours that the log has named. The origin chooses them, so mostNoted bounds them.
type loggedHosts struct {
	mu   sync.Mutex // protects list
	list []string
}

func (l *loggedHosts) add(host string) (isNew bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if isNew = len(l.list) < mostNoted && !slices.Contains(l.list, host); isNew {
		l.list = append(l.list, host)
	}
	return isNew
}

func (s *Server) logDetour(d *traffic.Detour) {
	if d == nil || !s.counts.detours.add(d.To) {
		return
	}
	text := "a link or a redirect sends clients past the mirror, so their downloads are not cached"
	if d.LacksRule {
		text += "; " + traffic.DeclareIndex
	}
	if d.Outside {
		text += "; " + traffic.ShortenAddress
	}
	if d.Unlisted {
		text += "; if the origin keeps its files on this host, add it to `hosts` (--hosts)"
	}
	s.log.Warn(text, "mirror", s.name, "host", d.To)
}
