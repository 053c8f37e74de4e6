package server

import (
	"cmp"
	"net/http"
	"strings"
)

// errUnknownMirror stands for [conn.unknownMirror] until the request has been let in.
var errUnknownMirror = refuse(http.StatusMisdirectedRequest, "this port has no such mirror")

// unknownMirror refuses a path below [mirrorsPath], and names the mirrors that the client may read.
func (c *conn) unknownMirror() *refusal {
	var known []string
	for _, s := range *c.port.mirrors.Load() {
		if !s.Guarded() || c.guest.Reaches(c.token(), s.name) {
			known = append(known, s.name)
		}
	}
	name := strings.TrimPrefix(c.request.target, mirrorsPath)
	name = name[:strings.IndexAny(name+"/", "/?")]
	return refuse(http.StatusMisdirectedRequest, "this port has no mirror %.100q; after %s, you may name: %s",
		name, mirrorsPath, cmp.Or(strings.Join(known, ", "), "none without a token that may read it"))
}

// Guarded reports whether clients need a token of the node.
func (s *Server) Guarded() bool { return s.guards(s.setup.Load()) }

// guards reports whether reads need a token.
func (s *Server) guards(o *setup) bool {
	return !o.backend && (o.demandsToken || o.own && s.control.Guarded())
}
