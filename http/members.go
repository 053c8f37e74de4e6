package http

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// members answers GET /v1/members.
func (s *Server) members(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Members []registry.MemberStatus `json:"members"`
	}{orEmpty(s.deps.Members())})
}

const removeTimeout = 5 * time.Second

// forgetMember answers POST /v1/members/{name}/forget. The body is empty or {}.
func (s *Server) forgetMember(c *call) error { return s.removeMember(c, "forgotten", s.deps.Forget) }

// expelMember answers POST /v1/members/{name}/expel. The body is empty or {}.
func (s *Server) expelMember(c *call) error { return s.removeMember(c, "expelled", s.deps.Expel) }

// removeMember removes a member. done is the word for that in the log, and the
// field of the answer.
func (s *Server) removeMember(c *call, done string, remove func(ctx context.Context, member string) error) error {
	if err := noParameters(c); err != nil {
		return err
	}
	if err := emptyBody(c); err != nil {
		return err
	}
	name := strings.Clone(c.name)
	if remove == nil {
		return problem.NoSuchMember.Because("this node is alone: there is no member %q", name)
	}
	ctx, cancel := context.WithTimeout(s.base, removeTimeout)
	defer cancel()
	switch err := remove(ctx, name); {
	case errors.Is(err, registry.ErrNotFound) && done == "forgotten":
		return problem.NoSuchMember.Because("there is no member %q, and no lost leaf of that name", name)
	case errors.Is(err, registry.ErrNotFound):
		return problem.NoSuchMember.Because("there is no member %q", name)
	case err != nil:
		s.logChange(c, "member not "+done, "member", name, "error", err)
		return problem.BadRequest("", "%v", err)
	}
	s.logChange(c, "member "+done, "member", name)
	return writeJSON(c, fasthttp.StatusOK, map[string]string{done: name})
}

const joinTimeout = 20 * time.Second

// joinCluster answers POST /v1/members/join.
func (s *Server) joinCluster(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	body, err := jsonBody(c)
	if err != nil {
		return err
	}
	var address string
	if err := decodeObject(body, "", map[string]fieldDecoder{"address": decodeString(&address)}); err != nil {
		return err
	}
	if address == "" {
		return problem.BadRequest("address", "address: host:port of a member of the other cluster expected")
	}
	if s.deps.Join == nil {
		return problem.BadRequest("", "this node has no section gossip, so it can join no cluster")
	}
	c.tell().Detail = harmless(address)
	ctx, cancel := context.WithTimeout(s.base, joinTimeout)
	defer cancel()
	if err := s.deps.Join(ctx, address); err != nil {
		s.logChange(c, "cluster not joined", "address", address, "error", err)
		return problem.BadRequest("", "%v", err)
	}
	s.logChange(c, "cluster joined", "address", address)
	return writeJSON(c, fasthttp.StatusOK, map[string]string{"joined": address})
}
