package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// reloadWait is the time for what a reload does beside compiling, such as downloads and trials.
const reloadWait = time.Minute

// ReloadPlugin makes the node load a plugin again from its path. A *Problem of
// kind "not-found" says that there is no filter with this name. One of kind
// "bad-config" says why the old plugin stays in use. It waits as [Client.ReloadConfig] does.
func (c *Client) ReloadPlugin(ctx context.Context, name string) error {
	return c.reload(ctx, pluginPath(name, "reload"), nil)
}

// ForceReloadPlugin is [Client.ReloadPlugin] without a trial of the new version.
func (c *Client) ForceReloadPlugin(ctx context.Context, name string) error {
	return c.reload(ctx, pluginPath(name, "reload"), url.Values{"force": {"true"}})
}

// ReloadConfig makes the node read its configuration again. A *Problem of kind
// "bad-config" lists the mistakes in it, and then only the access that it takes away has ended.
//
// It waits for a minute more than [Options].Timeout, and that time begins anew
// while the node compiles a plugin. After a timeout, the reload may still take effect.
func (c *Client) ReloadConfig(ctx context.Context) error {
	_, err := c.Reload(ctx, ReloadOptions{})
	return err
}

// ForceReloadConfig is [Client.ReloadConfig] without a trial of new versions of plugins.
func (c *Client) ForceReloadConfig(ctx context.Context) error {
	_, err := c.Reload(ctx, ReloadOptions{Force: true})
	return err
}

// ReloadOptions say how a node reloads its configuration.
type ReloadOptions struct {
	Force bool // new versions of plugins take over without a trial
}

// A ReloadReport says what a reload has done.
type ReloadReport struct {
	Reloaded bool     `json:"reloaded"`
	Warnings []string `json:"warnings,omitempty"` // for each mirror, how many of its entries have become stale or useless
}

// Reload is [Client.ReloadConfig], and also returns what the change has cost.
func (c *Client) Reload(ctx context.Context, o ReloadOptions) (ReloadReport, error) {
	k := call{method: http.MethodPost, path: "/v1/config/reload", body: struct{}{}, wait: reloadWait, busy: c.isCompiling}
	if o.Force {
		k.query = url.Values{"force": {"true"}}
	}
	var report ReloadReport
	a, err := c.call(ctx, k, &report)
	if err == nil && !report.Reloaded {
		err = c.unconfirmed(k, a)
	}
	return report, err
}

type onCompileKey struct{}

// OnCompile returns a context for a reload. While the reload waits for the node's compiler, it
// calls tell each second. The last call ends before the reload returns.
func OnCompile(ctx context.Context, tell func(registry.Compilation)) context.Context {
	return context.WithValue(ctx, onCompileKey{}, tell)
}

func (c *Client) reload(ctx context.Context, path string, query url.Values) error {
	return c.change(ctx, call{path: path, query: query, wait: reloadWait, busy: c.isCompiling}, "reloaded")
}

// isCompiling reports whether the node says that it compiles. A token that may reload may also
// read the status.
func (c *Client) isCompiling(ctx context.Context) bool {
	s, err := c.Status(ctx)
	if err != nil || !s.Compiling.InTime() {
		return false
	}
	if tell, ok := ctx.Value(onCompileKey{}).(func(registry.Compilation)); ok {
		tell(*s.Compiling)
	}
	return true
}
