package http

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/registry"
)

// Rollouts changes the versions of managed plugins on all members, or reloads them. The client gets the
// texts of its errors.
type Rollouts interface {
	// Upload takes the next piece of a module.
	Upload(sha256 string, offset int, piece []byte) error
	// Start begins a rollout, which goes on after ctx has ended.
	Start(ctx context.Context, r registry.RolloutRequest) (registry.Rollout, error)
	// Report returns the last rollout of a plugin that this node has coordinated.
	Report(plugin string) (registry.Rollout, bool)
	// Versions returns what each member runs.
	Versions(ctx context.Context) []registry.PluginVersion
}

const (
	usualObserve = time.Minute
	mostObserve  = time.Hour
)

// readRollout reads the body of a request about rollouts.
func (s *Server) readRollout(c *call, fields map[string]fieldDecoder) error {
	if err := noParameters(c); err != nil {
		return err
	}
	body, err := jsonBody(c)
	if err != nil {
		return err
	}
	if err := decodeObject(body, "", fields); err != nil {
		return err
	}
	if s.deps.Rollouts == nil {
		return problem.RolloutRefused.Because("this node has no plugins")
	}
	return nil
}

// decodeAs decodes a value as package json does.
func decodeAs(into any, expected string) fieldDecoder {
	return func(raw []byte, _ string) error {
		if json.Unmarshal(raw, into) != nil {
			return errors.New(expected + " expected")
		}
		return nil
	}
}

func decodeObserve(into *time.Duration) fieldDecoder {
	return func(raw []byte, path string) error {
		if *into = 0; string(raw) == `"0s"` {
			return nil
		}
		return decodeDuration(into, mostObserve)(raw, path)
	}
}

// uploadPlugin answers POST /v1/plugins/{name}/upload.
func (s *Server) uploadPlugin(c *call) error {
	var sum string
	var offset int
	var piece []byte
	err := s.readRollout(c, map[string]fieldDecoder{"sha256": decodeString(&sum), "offset": decodeAs(&offset, "a whole number"), "bytes": decodeAs(&piece, "base64")})
	if err != nil {
		return err
	}
	if err := s.deps.Rollouts.Upload(sum, offset, piece); err != nil {
		return problem.BadRequest("", "%v", err)
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Offset int `json:"offset"`
	}{offset + len(piece)})
}

// deployPlugin answers POST /v1/plugins/{name}/deploy.
func (s *Server) deployPlugin(c *call) error {
	r := registry.RolloutRequest{Plugin: strings.Clone(c.name), Observe: usualObserve}
	maxLoss := func(raw []byte, path string) error {
		if err := decodeString(&r.MaxLoss)(raw, path); err != nil {
			return errors.New(`a share in a string expected, as in "10%"`)
		}
		_, err := loss.Parse(r.MaxLoss)
		return err
	}
	err := s.readRollout(c, map[string]fieldDecoder{
		"sha256": decodeString(&r.SHA256), "manifest": decodeAs(&r.Manifest, "base64"), "signature": decodeAs(&r.Signature, "base64"),
		"dry_run": decodeBool(&r.DryRun), "force": decodeBool(&r.Force), "after": decodeString(&r.After), "observe": decodeObserve(&r.Observe), "max_loss": maxLoss,
	})
	if err != nil {
		return err
	}
	if r.SHA256 == "" {
		return problem.BadRequest("sha256", "sha256: the hash of an uploaded module expected")
	}
	return s.startRollout(c, r, fmt.Sprintf("sha256 %.64s", r.SHA256))
}

// rollBackPlugin answers POST /v1/plugins/{name}/rollback.
func (s *Server) rollBackPlugin(c *call) error {
	r := registry.RolloutRequest{Plugin: strings.Clone(c.name), Force: true} // only a dry run has trials, and they are for information
	if err := s.readRollout(c, map[string]fieldDecoder{"dry_run": decodeBool(&r.DryRun), "to_file": decodeBool(&r.ToFile)}); err != nil {
		return err
	}
	if r.ToFile {
		return s.startRollout(c, r, "to the file's module")
	}
	return s.startRollout(c, r, "to the version before")
}

// reloadCluster answers POST /v1/cluster/reload.
func (s *Server) reloadCluster(c *call) error {
	r := registry.RolloutRequest{Plugin: registry.ConfigRollout, Observe: usualObserve}
	err := s.readRollout(c, map[string]fieldDecoder{"dry_run": decodeBool(&r.DryRun), "force": decodeBool(&r.Force), "undo": decodeBool(&r.Undo), "observe": decodeObserve(&r.Observe)})
	switch {
	case err != nil:
		return err
	case r.Undo:
		return s.startRollout(c, r, "to the configuration before")
	case r.Force && !r.DryRun:
		return s.startRollout(c, r, "to the files, forced")
	}
	return s.startRollout(c, r, "to the files")
}

func (s *Server) startRollout(c *call, r registry.RolloutRequest, detail string) error {
	if r.DryRun {
		detail += ", dry run"
	} else if r.Force && r.SHA256 != "" {
		detail += ", forced"
	} else if r.MaxLoss != "" {
		detail += ", max loss " + r.MaxLoss
	}
	c.tell().Detail = detail
	report, err := s.deps.Rollouts.Start(s.base, r)
	if err != nil {
		s.logChange(c, "plugin rollout refused", "plugin", r.Plugin, "error", err)
		return problem.RolloutRefused.Because("nothing changed: %v", err)
	}
	c.tell().ID = report.ID
	s.logChange(c, "plugin rollout asked", "plugin", r.Plugin, "id", report.ID, "what", detail)
	return writeJSON(c, fasthttp.StatusAccepted, report)
}

// pluginRollout answers GET /v1/plugins/{name}/rollout.
func (s *Server) pluginRollout(c *call) error { return s.reportRollout(c, c.name) }

// clusterReload answers GET /v1/cluster/reload.
func (s *Server) clusterReload(c *call) error { return s.reportRollout(c, registry.ConfigRollout) }

func (s *Server) reportRollout(c *call, plugin string) error {
	if err := noParameters(c); err != nil {
		return err
	}
	if s.deps.Rollouts != nil {
		if report, ok := s.deps.Rollouts.Report(plugin); ok {
			return writeJSON(c, fasthttp.StatusOK, report)
		}
	}
	return problem.NoSuchRollout.Because("this node has coordinated no rollout of %q since its start", plugin)
}

// pluginVersions answers GET /v1/plugin-versions.
func (s *Server) pluginVersions(c *call) error {
	if err := noParameters(c); err != nil {
		return err
	}
	var list []registry.PluginVersion
	if s.deps.Rollouts != nil {
		list = s.deps.Rollouts.Versions(s.base)
	}
	return writeJSON(c, fasthttp.StatusOK, struct {
		Versions []registry.PluginVersion `json:"versions"`
	}{orEmpty(list)})
}
