package server

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/model/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/registry"
)

// The node never sees a download for which a link or a redirect has sent the client past the mirror. So the
// forecast blames the response that did so. This file runs only for the requests that the sample takes.

const (
	mostScanned = 1 << 20 // bytes at the start of an index
	mostDetours = 4       // of one record
	longestHost = 260
)

// detours are those of one record. The first request that needs them finds them, and no other waits for that.
type detours struct {
	claimed atomic.Bool
	found   atomic.Pointer[[]traffic.Detour]
}

// detoursFor returns nil for a record that cannot send clients elsewhere for content.
func (s *setup) detoursFor(name string, h *head) *detours {
	content := s.ContentOfName(name)
	moved := mirror.IsRedirect(h.Status) && (content != mirror.ContentNone || mirror.IsPackage(name) && !s.Website)
	listing := content == mirror.ContentIndex || strings.Contains(name, "/info/lfs/objects/batch#")
	if moved || listing && h.Status == http.StatusOK {
		return new(detours)
	}
	return nil
}

// noteStoredDetour notes where a record sends the client. It allocates only at the first call for a head.
func (c *conn) noteStoredDetour(h *head, rec *registry.Record) {
	if h.detours == nil {
		return
	}
	if h.detours.claimed.CompareAndSwap(false, true) {
		found, final := c.findDetours(h, rec)
		h.detours.found.Store(&found)
		h.detours.claimed.Store(final)
	}
	if found := h.detours.found.Load(); found != nil {
		c.noteDetour(*found)
	}
}

// notePassedDetour notes where a response that is not stored redirects the client.
func (c *conn) notePassedDetour(why mirror.Reason, resp *http.Response) {
	ofResponse := why == mirror.ReasonStatus || why == mirror.ReasonPrivate
	isDownload := c.request.reads() && c.inner == nil && !c.setup.Website
	if ofResponse && isDownload && mirror.IsRedirect(resp.StatusCode) {
		c.noteDetour(c.detoursOfRedirect(resp.Header.Get("Location")))
	}
}

// noteDetour takes the first that does not lead to this node. An origin may know the mirror's URL, and write that.
func (c *conn) noteDetour(found []traffic.Detour) {
	for i := range found {
		_, host, _ := strings.Cut(found[i].To, "//")
		isHost := func(other string) bool {
			return strings.EqualFold(mirror.WithoutUsualPort(other), mirror.WithoutUsualPort(host))
		}
		if !isHost(c.request.get("Host")) && !isHost(c.request.get("X-Forwarded-Host")) && !slices.ContainsFunc(c.setup.ServerNames, isHost) {
			c.counted.Detour = &found[i]
			c.server.logDetour(&found[i])
			return
		}
	}
}

func (c *conn) detoursOfRedirect(location string) []traffic.Detour {
	_, _, known := mirror.CutLink(location, c.replacedLinks())
	if !hasHost(location) || known && c.relinking.base != "" { // see [conn.relinkHead]
		return nil
	}
	return c.appendDetour(nil, location, true)
}

// findDetours returns false if more of the body may be there later.
func (c *conn) findDetours(h *head, rec *registry.Record) (found []traffic.Detour, final bool) {
	if h.Status != http.StatusOK {
		location, _ := rec.Metadata.Get("Location")
		return c.detoursOfRedirect(location), true
	}
	if mirror.AsksToUpload(c.request.target, c.content) {
		return nil, true
	}
	index, final := c.startOf(h, rec)
	if h.index {
		index = c.withoutOwnLinks(index)
	}
	for link, anything := range fileLinks(index) {
		if more := c.appendDetour(found, link, false); len(more) > len(found) && (!anything || mirror.IsPackage(link)) {
			found = more
		}
		if len(found) == mostDetours {
			break
		}
	}
	return found, final
}

// withoutOwnLinks returns an index as clients get it, but with no host in the links that lead to the mirror.
func (c *conn) withoutOwnLinks(index []byte) []byte {
	defer func(base string) { c.relinking.base = base }(c.relinking.base)
	c.relinking.base = "."
	index, _ = io.ReadAll(io.LimitReader(c.replacing(bytes.NewReader(index), false), mostScanned)) // reading memory does not fail
	return index
}

// appendDetour appends the host of a link, unless that is known or invalid. All else in a link may be a secret.
func (c *conn) appendDetour(found []traffic.Detour, link string, redirect bool) []traffic.Detour {
	u, err := url.Parse(link)
	if err != nil || !isPlainHost(u.Host) || len(u.Host) > longestHost {
		return found
	}
	u.Scheme, u.User = cmp.Or(u.Scheme, "https"), nil
	to := u.Scheme + "://" + u.Host
	if slices.ContainsFunc(found, func(d traffic.Detour) bool { return d.To == to }) {
		return found
	}
	wouldFollow := c.request.reads() && (redirect || c.relinking.mark != "")
	unserved, outside := wouldFollow && !c.setup.hosts.Have(u), c.setup.IsBeyondLogin(u)
	return append(found, traffic.Detour{To: to, Redirect: redirect, Unlisted: unserved && !outside, Outside: unserved && outside})
}

// startOf returns the unpacked start of a body. It does not wait for the origin, and returns false if that has cut it short.
func (c *conn) startOf(h *head, rec *registry.Record) (start []byte, final bool) {
	start, final = rec.Document, true
	if h.Body.ID != "" {
		body, err := c.setup.bodies.Open(rec.Key, h.Body.ID)
		if err != nil {
			return nil, false
		}
		defer body.Close()
		length, there := body.Progress()
		start = make([]byte, min(there, mostScanned))
		if _, err := io.ReadFull(body, start); err != nil {
			return nil, false
		}
		final = there == length || there >= mostScanned
	}
	if unpacked, err := gzip.NewReader(bytes.NewReader(start)); err == nil && h.Gzip {
		start, _ = io.ReadAll(io.LimitReader(unpacked, mostScanned)) // the packed bytes may be cut short
	}
	return start[:min(len(start), mostScanned)], final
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
	if !s.counts.detours.add(d.To) {
		return
	}
	text := "a link or a redirect sends clients past the mirror, so their downloads are not cached"
	if d.Outside {
		text += "; " + coverage.ShortenAddress
	}
	if d.Unlisted {
		text += "; if the origin keeps its files on this host, add it to `hosts` (--hosts)"
	}
	s.log.Warn(text, "mirror", s.name, "host", d.To)
}
