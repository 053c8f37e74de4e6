package client

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func pluginPath(name, what string) string { return "/v1/plugins/" + url.PathEscape(name) + "/" + what }

// UploadPlugin sends a module to the node for a rollout, and returns its hash. It sends
// pieces, which get smaller until they fit the node's limit for bodies.
func (c *Client) UploadPlugin(ctx context.Context, name string, module []byte) (sum string, err error) {
	const longest, shortest = 512 << 10, 1 << 10
	sum = fmt.Sprintf("%x", sha256.Sum256(module))
	for offset, size := 0, longest; offset < len(module); {
		piece := module[offset:min(offset+size, len(module))]
		_, err := c.do(ctx, call{method: http.MethodPost, path: pluginPath(name, "upload"), body: map[string]any{"sha256": sum, "offset": offset, "bytes": piece}})
		p, refused := errors.AsType[*Problem](err)
		op, cut := errors.AsType[*net.OpError](err) // the node may close the connection before it has read a long body
		switch {
		case err == nil:
			offset += len(piece)
		case offset == 0 && size > shortest && (refused && p.Kind() == "too-large" || cut && op.Op != "dial"):
			size /= 2
		default:
			return "", err
		}
	}
	return sum, nil
}

const clusterReloadPath = "/v1/cluster/reload"

// StartRollout begins a deploy, or a rollback if r has no SHA256. For the plugin
// [registry.ConfigRollout], it begins a reload of all members. The node runs the rollout to its
// end; [Client.Rollout] says how far it has come.
func (c *Client) StartRollout(ctx context.Context, r registry.RolloutRequest) (registry.Rollout, error) {
	k := call{method: http.MethodPost, path: pluginPath(r.Plugin, "rollback"), body: map[string]any{"dry_run": r.DryRun, "to_file": r.ToFile}, wait: time.Minute}
	if r.Plugin == registry.ConfigRollout {
		k.path, k.body = clusterReloadPath, map[string]any{"dry_run": r.DryRun, "force": r.Force, "undo": r.Undo, "observe": r.Observe.String()}
	} else if r.SHA256 != "" {
		body := map[string]any{"sha256": r.SHA256, "manifest": r.Manifest, "signature": r.Signature,
			"dry_run": r.DryRun, "force": r.Force, "after": r.After, "observe": r.Observe.String()}
		if r.MaxLoss != "" { // earlier releases refuse the field
			body["max_loss"] = r.MaxLoss
		}
		k.path, k.body = pluginPath(r.Plugin, "deploy"), body
	}
	var out registry.Rollout
	_, err := c.call(ctx, k, &out, http.StatusAccepted)
	return out, err
}

// Rollout returns the last rollout of a plugin that the node has coordinated.
func (c *Client) Rollout(ctx context.Context, name string) (registry.Rollout, error) {
	if name == registry.ConfigRollout {
		return get[registry.Rollout](ctx, c, clusterReloadPath)
	}
	return get[registry.Rollout](ctx, c, pluginPath(name, "rollout"))
}

// PluginVersions returns which version of each plugin each member runs.
func (c *Client) PluginVersions(ctx context.Context) ([]registry.PluginVersion, error) {
	out, err := get[struct {
		Versions []registry.PluginVersion `json:"versions"`
	}](ctx, c, "/v1/plugin-versions")
	return out.Versions, err
}
