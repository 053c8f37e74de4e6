package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// ServiceHistory returns what a member has seen of a registry's services, by the minute. service is ""
// for all of them, and so may registryName be if there is only one. ServiceHistory needs the admin port.
func (c *Client) ServiceHistory(ctx context.Context, registryName, service string) (registry.ServiceHistory, error) {
	query := url.Values{}
	for key, value := range map[string]string{"registry": registryName, "service": service} {
		if value != "" {
			query.Set(key, value)
		}
	}
	var out registry.ServiceHistory
	_, err := c.call(ctx, call{path: "/v1/service-history", query: query}, &out)
	return out, err
}

// Freeze makes all nodes serve services as they were at a time. If a node does not confirm that in time, the
// report is not Done, and the freeze holds all the same. A *Problem of kind "bad-request" says why nothing was
// done, and one of kind "not-durable" that a restart may forget the freeze. Freeze needs the admin port of a member.
func (c *Client) Freeze(ctx context.Context, r registry.FreezeRequest) (registry.FreezeReport, error) {
	return c.changeFreezes(ctx, "/v1/freeze", r)
}

// Unfreeze ends the freezes in a scope, and is otherwise like [Client.Freeze].
func (c *Client) Unfreeze(ctx context.Context, scope registry.FreezeScope, wait registry.Level) (registry.FreezeReport, error) {
	return c.changeFreezes(ctx, "/v1/unfreeze", registry.FreezeRequest{FreezeScope: scope, Wait: wait})
}

// PreviewUnfreeze reports what [Client.Unfreeze] would change, and changes nothing.
func (c *Client) PreviewUnfreeze(ctx context.Context, scope registry.FreezeScope) (registry.FreezeReport, error) {
	return c.changeFreezes(ctx, "/v1/unfreeze", registry.FreezeRequest{FreezeScope: scope, DryRun: true})
}

func (c *Client) changeFreezes(ctx context.Context, path string, r registry.FreezeRequest) (registry.FreezeReport, error) {
	body := struct {
		registry.FreezeScope
		At      time.Time      `json:"at,omitzero"`
		For     string         `json:"for,omitempty"`
		Extend  bool           `json:"extend,omitempty"`
		Force   bool           `json:"force,omitempty"`
		DryRun  bool           `json:"dry_run,omitempty"`
		Wait    registry.Level `json:"wait,omitempty"`
		Timeout string         `json:"timeout,omitempty"`
	}{r.FreezeScope, r.At, timeoutText(r.For), r.Extend, r.Force, r.DryRun, r.Wait, timeoutText(r.Timeout)}
	wait := time.Minute
	if r.Wait == registry.LevelFleet {
		wait = fleetWait
	}
	wait = max(wait, r.Timeout+travelWait)
	var out registry.FreezeReport
	_, err := c.call(ctx, call{method: http.MethodPost, path: path, body: body, wait: wait}, &out)
	return out, err
}
