package server

import (
	"bytes"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
)

// relinkHead makes Location and Link of the head that has begun lead to the mirror as this client knows it.
func (c *conn) relinkHead() {
	if c.relinking.base == "" && c.route.prefix == "" && !c.route.proxy {
		return
	}
	if !bytes.Contains(c.out, []byte("\nLocation: ")) && !bytes.Contains(c.out, []byte("\nLink: ")) {
		return
	}
	lines := string(c.out)
	c.out = c.out[:0]
	for line := range strings.Lines(lines) {
		switch name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": "); {
		case name == "Location" && mirror.IsPath(value): // the source has made it a path of the mirror
			c.line(name, c.linkTo(value))
		case name == "Location":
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

// relink returns what the client gets for a reference that the origin has written.
func (c *conn) relink(ref string) string {
	if mirror.IsPath(ref) {
		for _, site := range c.setup.sites {
			if path, ok := mirror.CutBase(ref, site.Path); ok && site.Root == "" && mirror.IsPath(path) {
				return c.linkTo(path)
			}
		}
	}
	link, rest, ok := mirror.CutLink(ref, c.setup.links)
	mayUpload := link.Path != "" && !c.request.reads() // a second host takes no writes through the mirror
	if !ok || c.relinking.base == "" || mayUpload {
		return ref
	}
	return c.relinking.base + link.Path + rest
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
