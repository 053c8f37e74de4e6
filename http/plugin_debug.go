package http

import (
	"errors"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

var (
	pluginLogParameters     = parameterSet{once: []string{"after", "node"}}
	pluginFixtureParameters = parameterSet{once: []string{"service"}}
)

// pluginLog answers GET /v1/plugins/{name}/logs.
func (s *Server) pluginLog(c *call) (err error) {
	if err := c.parse(&pluginLogParameters); err != nil {
		return err
	}
	after, member := uint64(0), ""
	for _, p := range c.params {
		if p.key == "node" {
			member = p.value
		} else if after, err = strconv.ParseUint(p.value, 10, 64); err != nil {
			return problem.BadRequest("after", "after: %q: the number in `last` of an earlier answer expected", p.value)
		}
	}
	if member != "" && member != s.deps.Node {
		return s.memberPluginLog(c, member, after)
	}
	if s.deps.PluginLog != nil {
		if log, err := s.deps.PluginLog(c.name, after); err == nil {
			return writeJSON(c, fasthttp.StatusOK, log)
		}
	}
	return problem.NoSuchPlugin.Because("there is no plugin %q: the name of a filter or a registry expected, as `plugin list` shows it", c.name)
}

func (s *Server) memberPluginLog(c *call, member string, after uint64) error {
	if s.deps.MemberPluginLog == nil {
		return problem.NoSuchMember.Because("this node has no cluster, and so no member %q", member)
	}
	log, err := s.deps.MemberPluginLog(s.base, c.name, member, after)
	if err != nil {
		return problem.NoSuchMember.Because("member %s: %v", member, err)
	}
	return writeJSON(c, fasthttp.StatusOK, log)
}

// pluginFixture answers GET /v1/plugins/{name}/fixture.
func (s *Server) pluginFixture(c *call) error {
	if err := c.parse(&pluginFixtureParameters); err != nil {
		return err
	}
	service := ""
	for _, p := range c.params {
		service = p.value
	}
	fixture, err := registry.PluginFixture{}, registry.ErrNotFound
	if s.deps.PluginFixture != nil {
		fixture, err = s.deps.PluginFixture(c.name, service)
	}
	switch {
	case errors.Is(err, registry.ErrNotFound):
		return problem.NoSuchPlugin.Because("there is no plugin %q: the name of a filter or a registry expected, as `plugin list` shows it", c.name)
	case err != nil:
		return problem.NoSuchFixture.Because("no fixture of plugin %s: %v", c.name, err)
	}
	return writeJSON(c, fasthttp.StatusOK, fixture)
}
