package server

import (
	"bytes"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// relinkHead makes the references in the head that has begun lead to the mirror as this client knows it.
// A client that followed one to the origin would pass the cache, and take its token of the node along.
func (c *conn) relinkHead() {
	if !bytes.Contains(c.out, []byte("Location: ")) && !bytes.Contains(c.out, []byte("Link: ")) {
		return
	}
	lines := string(c.out)
	c.out = c.out[:0]
	for line := range strings.Lines(lines) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": "); {
		case name == "Location" && mirror.IsPath(value): // the source has made it a path of the mirror
			c.line(name, c.linkTo(value))
		case name == "Location" && c.relinking.base == "": // a handler may send the client to the origin
			c.out = append(c.out, line...)
		case name == "Location", name == "Content-Location", name == "Operation-Location":
			c.line(name, c.relink(value))
		case name == "Link":
			c.line(name, replaceTargets(value, c.relink))
		default:
			c.out = append(c.out, line...)
		}
	}
	if asString(c.out) != lines {
		c.line("Vary", ofProxies)
	}
}

// relink returns what the client gets for a reference that the origin has written. A whole URL stays
// whole, because many clients of APIs resolve no other.
func (c *conn) relink(ref string) string {
	if mirror.IsPath(ref) {
		for _, site := range c.setup.sites {
			if path, ok := mirror.CutBase(ref, site.Path); ok && site.Root == "" && mirror.IsPath(path) {
				return c.linkTo(path)
			}
		}
	}
	link, rest, ok := mirror.CutLink(ref, c.replacedLinks())
	if !ok {
		return ref
	}
	scheme, host := c.schemeAndHost()
	if !isPlainHost(host) {
		scheme, host = "http://", c.raw.LocalAddr().String()
	}
	return scheme + host + c.route.prefix + link.Path + rest
}

// replacedLinks returns the base URLs that lead to the mirror in the present answer. Those of second
// hosts need a rule, and stay in the answer to a write, where they may be meant for an upload.
func (c *conn) replacedLinks() []mirror.Link {
	if c.relinking.base != "" && c.request.reads() {
		return c.setup.links
	}
	return c.setup.originLinks
}

// linkTo returns the reference by which the client reaches a path of the mirror.
func (c *conn) linkTo(path string) string {
	if c.route.proxy { // the request may have been for a second host
		return "http://" + c.request.get("Host") + c.route.prefix + path
	}
	if told := c.relinking.told; told != "" { // the origin may have added the proxy's prefix itself
		if rest, ok := mirror.CutBase(path, told); ok {
			path = rest
		}
	}
	return c.route.prefix + path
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
