package server

import (
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/mirror"
)

// membersRefusalLasts is short, because a leaf does not learn that the members have another credential.
const membersRefusalLasts = 30 * time.Second

// Refusal returns an error while the origin refuses the credential with which this node, or the
// members above this leaf, ask for all clients.
func (s *Server) Refusal() error {
	if s.ofMembers.Holds(membersRefusalLasts) {
		return mirror.ErrMembersRefused
	}
	return s.setup.Load().upstream.Refusal()
}

// noteRefusal notes what a response from a leaf's parent says of the members' credential.
// Unless the client has sent one of its own, a 401 is about theirs.
func (c *conn) noteRefusal(got *found) {
	if !c.setup.Guarded || c.query.Private {
		return
	}
	status, at := 0, time.Now()
	switch own := got.own.Response; {
	case own != nil:
		status = headers.Status(own)
	case got.FwdStatus == http.StatusUnauthorized:
		status = got.FwdStatus
	case got.err == nil:
		status, at = c.setup.headOf(got.Record).Status, at.Add(-got.Age)
	}
	path, _, _ := strings.Cut(c.request.target, "?")
	forbidden := status == http.StatusForbidden && c.server.forbidden.NoteForbidden(path)
	switch {
	case status == http.StatusUnauthorized, forbidden:
		c.server.ofMembers.Refused(at)
	case status != 0 && status < http.StatusBadRequest:
		c.server.ofMembers.Accepted(at)
		if !got.Hit { // a hit takes no lock
			c.server.forbidden.NoteServed(path)
		}
	}
}
