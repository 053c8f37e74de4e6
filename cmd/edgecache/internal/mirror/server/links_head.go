package server

import (
	"bytes"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// relinkHead makes the references in the head that has begun lead to the mirror as this client knows it.
// A client that followed one to the origin would pass the cache, and take its token of the node along.
func (l *relinking) relinkHead(at endpoint) {
	if !bytes.Contains(l.response.out, []byte("Location: ")) && !bytes.Contains(l.response.out, []byte("Link: ")) {
		return
	}
	lines := string(l.response.out)
	l.response.out = l.response.out[:0]
	for line := range strings.Lines(lines) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": "); {
		case name == "Location" && mirror.IsPath(value): // the source has made it a path of the mirror
			l.response.line(name, l.linkTo(value))
		case name == "Location" && l.base == "": // a handler may send the client to the origin
			l.response.out = append(l.response.out, line...)
		case name == "Location", name == "Content-Location", name == "Operation-Location":
			l.response.line(name, l.relink(at, value))
		case name == "Link":
			l.response.line(name, replaceTargets(value, func(ref string) string { return l.relink(at, ref) }))
		default:
			l.response.out = append(l.response.out, line...)
		}
	}
	if asString(l.response.out) != lines {
		l.response.line("Vary", ofProxies)
	}
}

// relink returns what the client gets for a reference that the origin has written. A whole URL stays
// whole, because many clients of APIs resolve no other.
func (l *relinking) relink(at endpoint, ref string) string {
	if mirror.IsPath(ref) {
		for _, site := range l.setup.sites {
			if path, ok := mirror.CutBase(ref, site.Path); ok && site.Root == "" && mirror.IsPath(path) {
				return l.linkTo(path)
			}
		}
	}
	link, rest, ok := mirror.CutLink(ref, l.replacedLinks())
	if !ok {
		return ref
	}
	scheme, host := at.schemeAndHost()
	if !isPlainHost(host) {
		scheme, host = "http://", at.localHost()
	}
	return scheme + host + l.route.prefix + link.Path + rest
}

// replacedLinks returns the base URLs that lead to the mirror in the present answer. Those of second
// hosts need a rule, and stay in the answer to a write, where they may be meant for an upload.
func (l *relinking) replacedLinks() []mirror.Link {
	if l.base != "" && l.request.reads() {
		return l.setup.links
	}
	return l.setup.originLinks
}

// linkTo returns the reference by which the client reaches a path of the mirror.
func (l *relinking) linkTo(path string) string {
	if l.route.proxy { // the request may have been for a second host
		return "http://" + l.request.get("Host") + l.route.prefix + path
	}
	if told := l.told; told != "" { // the origin may have added the proxy's prefix itself
		if rest, ok := mirror.CutBase(path, told); ok {
			path = rest
		}
	}
	return l.route.prefix + path
}

// replaceTargets changes the references of a header Link (RFC 8288), and nothing in its parameters.
func replaceTargets(value string, replace func(ref string) string) string {
	var out strings.Builder
	done, quoted := 0, false
	for i := 0; i < len(value); i++ {
		switch b := value[i]; {
		case b == '\\' && quoted:
			i++
		case b == '"':
			quoted = !quoted
		case b == '<' && !quoted:
			ref, _, _ := strings.Cut(value[i+1:], ">")
			out.WriteString(value[done:i+1] + replace(ref))
			i += len(ref)
			done = i + 1
		}
	}
	return out.String() + value[done:]
}
