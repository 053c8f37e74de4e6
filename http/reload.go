package http

import (
	"errors"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

var reloadParameters = parameterSet{once: []string{"force"}}

// A WithdrawnError refuses a reload, although the access that the file takes away has ended.
type WithdrawnError struct {
	Keys []string // of the configuration
	Why  error    // the reload is refused
}

func (e *WithdrawnError) Error() string {
	return "the access that the file takes away in " + strings.Join(e.Keys, " and ") + " has ended all the same, and nothing else changed: " + e.Why.Error()
}

func (e *WithdrawnError) Unwrap() error { return e.Why }

// readReload checks a request for a reload, and reports whether it asks to skip the
// trial of plugins.
func (c *call) readReload() (force bool, err error) {
	if err := c.parse(&reloadParameters); err != nil {
		return false, err
	}
	value, given := c.Query("force")
	if given && value != "true" && value != "false" {
		return false, problem.BadRequest("force", "force: %q: true or false expected", value)
	}
	return value == "true", emptyBody(c)
}

// reload answers POST /v1/config/reload. The body is empty or {}. The request has no time limit,
// because each download, compilation and trial has its own.
func (s *Server) reload(c *call) error {
	force, err := c.readReload()
	if err != nil {
		return err
	}
	reload := s.deps.Reload
	if force && s.deps.ForceReload != nil {
		reload = s.deps.ForceReload
	}
	warnings, err := reload(s.base)
	if err != nil {
		s.logChange(c, "configuration reload refused", "error", err)
		if _, hasWithdrawn := errors.AsType[*WithdrawnError](err); hasWithdrawn {
			return problem.BadConfig.Because("%v", err)
		}
		return problem.BadConfig.Because("nothing changed: %v", err)
	}
	s.logChange(c, "configuration reloaded")
	return writeJSON(c, fasthttp.StatusOK, struct {
		Reloaded bool     `json:"reloaded"`
		Warnings []string `json:"warnings,omitempty"`
	}{true, warnings})
}

// reloadPlugin answers POST /v1/plugins/{name}/reload. The body is empty or {}.
func (s *Server) reloadPlugin(c *call) error {
	force, err := c.readReload()
	if err != nil {
		return err
	}
	reload := s.deps.ReloadPlugin
	if force && s.deps.ForcePlugin != nil {
		reload = s.deps.ForcePlugin
	}
	name := strings.Clone(c.name)
	switch err := reload(name); {
	case errors.Is(err, registry.ErrNotFound):
		return problem.NoSuchPlugin.Because("there is no plugin %q", name)
	case err != nil:
		s.logChange(c, "plugin reload refused", "plugin", name, "error", err)
		return problem.BadConfig.Because("nothing changed: %v", err)
	}
	plugins, sha256 := s.deps.Plugins(), ""
	if i := slices.IndexFunc(plugins, func(p registry.PluginStatus) bool { return p.Name == name }); i >= 0 {
		sha256 = plugins[i].SHA256
	}
	s.logChange(c, "plugin reloaded", "plugin", name, "sha256", sha256)
	return writeJSON(c, fasthttp.StatusOK, struct {
		Reloaded string `json:"reloaded"`
	}{name})
}
