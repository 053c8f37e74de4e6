package server

import (
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

// A handler may fetch a URL of an origin, as a script for another platform does. The fetch goes to
// the mirror that stands for that URL, if it is the handler's own or in its `allow`.

// A base is a [mirror.Link], taken apart.
type base struct {
	mirror.Link
	host, name, path string // host lacks a usual port, and name any
}

func basesOf(links []mirror.Link) (bases []base) {
	for _, l := range links {
		if u, err := url.Parse(strings.TrimRight(l.URL, "/")); err == nil {
			l.URL = u.String()
			bases = append(bases, base{l, mirror.WithoutUsualPort(u.Host), withoutPort(u.Host), u.EscapedPath()})
		}
	}
	return bases
}

func (b *base) isAt(host string) bool    { return sameName(mirror.WithoutUsualPort(host), b.host) }
func (b *base) isNamed(host string) bool { return sameName(withoutPort(host), b.name) }

func portOf(host string) string { return host[len(withoutPort(host)):] }

func withoutPort(host string) string {
	if colon := strings.LastIndexByte(host, ':'); colon > strings.LastIndexByte(host, ']') {
		return host[:colon]
	}
	return host
}

// grantedBases yields the base URLs of the mirrors in `allow`, with their names.
func (a *asker) grantedBases(yield func(string, *base) bool) {
	for _, name := range a.handler.Allow {
		if other := a.setup.mirror(name); other != nil && other != a.server {
			bases := other.setup.Load().bases
			for i := range bases {
				if !yield(name, &bases[i]) {
					return
				}
			}
		}
	}
}

// posesAsGranted reports whether the client's Host names the origin of a granted mirror, and not this one.
func (a *asker) posesAsGranted() bool {
	for _, b := range a.grantedBases {
		// Several origins and the node may share an address, or localhost.
		if b.isAt(a.host) || b.isNamed(a.host) && b.name != "localhost" && net.ParseIP(strings.Trim(b.name, "[]")) == nil {
			return !slices.ContainsFunc(a.setup.sites, func(s mirror.Site) bool { return sameName(s.Host, b.host) })
		}
	}
	return false
}

// byOrigin returns the mirror and its target for a URL of an origin, or "". A script that changes only
// the hostname of the client's URL keeps the client's port, so that port may mean the origin's.
func (a *asker) byOrigin(host, target string) (name, path string) {
	if name, path = a.byBase((*base).isAt, host, target); name == "" && portOf(host) == portOf(mirror.WithoutUsualPort(a.host)) {
		return a.byBase((*base).isNamed, host, target)
	}
	return name, path
}

// byBase takes the longest base path, and of equal ones that of the handler's own mirror.
func (a *asker) byBase(matches func(*base, string) bool, host, target string) (name, path string) {
	longest := -1
	try := func(of string, b *base) bool {
		if rest, ok := mirror.CutBase(target, b.path); ok && len(b.path) > longest && matches(b, host) {
			name, path, longest = of, b.Path+rest, len(b.path)
		}
		return true
	}
	for i := range a.setup.bases {
		try(a.server.name, &a.setup.bases[i])
	}
	a.grantedBases(try)
	return name, "/" + strings.TrimPrefix(path, "/")
}

// locationOf returns the Location of a web.Response for a fetch of an origin's URL. The mirror has made the
// Location one of its own paths, which may lack a base path or stand for a second host.
func (a *asker) locationOf(in *input, fetched string) (location string) {
	path := in.Header.Get("Location")
	if !mirror.IsRedirect(in.Status) || !mirror.IsPath(path) {
		return ""
	}
	u, err := url.Parse(fetched)
	if err != nil || u.Host == "" || a.granted(mirror.WithoutUsualPort(u.Host)) != "" || a.isOwn(u.Host) {
		return ""
	}
	of := a.setup
	if other := a.setup.mirror(in.order.mirror); other != nil {
		of = other.setup.Load()
	}
	for _, b := range of.bases {
		if rest, ok := mirror.CutBase(path, b.Path); ok && (location == "" || b.Path != "" || b.isAt(u.Host)) {
			location = b.URL + rest
		}
	}
	return location
}

// isOwn reports whether a host stands for the handler's mirror itself.
func (a *asker) isOwn(host string) bool {
	return sameName(host, a.server.name) || sameName(mirror.WithoutUsualPort(host), mirror.WithoutUsualPort(a.shownHost()))
}
