package client

import (
	"context"
	"net/url"
	"strconv"

	"github.com/edgecache/edgecache/registry"
)

// PluginLog returns the last lines and requests of a plugin. after is 0, or Last of an
// earlier result to get only what came since.
func (c *Client) PluginLog(ctx context.Context, name string, after uint64) (registry.PluginLog, error) {
	return c.MemberPluginLog(ctx, name, "", after)
}

// MemberPluginLog is [Client.PluginLog] for one of the Peers in its result, which the node asks in turn.
// "" is the node itself.
func (c *Client) MemberPluginLog(ctx context.Context, name, member string, after uint64) (registry.PluginLog, error) {
	query := url.Values{"after": {strconv.FormatUint(after, 10)}}
	if member != "" {
		query.Set("node", member)
	}
	var log registry.PluginLog
	_, err := c.call(ctx, call{path: "/v1/plugins/" + url.PathEscape(name) + "/logs", query: query}, &log)
	return log, err
}

// PluginFixture returns the newest failure of a plugin as a fixture, for one service or
// for any if that is "". A *Problem of kind "not-found" says why there is none.
func (c *Client) PluginFixture(ctx context.Context, name, service string) (registry.PluginFixture, error) {
	k := call{path: "/v1/plugins/" + url.PathEscape(name) + "/fixture"}
	if service != "" {
		k.query = url.Values{"service": {service}}
	}
	var fixture registry.PluginFixture
	_, err := c.call(ctx, k, &fixture)
	return fixture, err
}
