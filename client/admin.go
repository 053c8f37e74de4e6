package client

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Selectors say what an invalidation or a refresh covers: everything that
// Services, Tags, Prefixes, URLs or All selects. If Registry is set, they select
// only from that registry, and Registry alone covers all of it.
//
// A URL with a host selects only in the mirrors that can serve it, and where each host has its own
// responses, only those of that host. [Confirmation] has the outcome in Covered.
type Selectors struct {
	Services []Key    `json:"services,omitempty"`
	Tags     []string `json:"tags,omitempty"`
	Prefixes []string `json:"prefixes,omitempty"`
	URLs     []string `json:"urls,omitempty"` // of a mirror, like /subjects?deleted=true; a prefix that begins with / is one of URLs
	Registry string   `json:"registry,omitempty"`
	All      bool     `json:"all,omitempty"`
}

// Names returns keys for the services with these names, in any registry.
func Names(names ...string) []Key {
	keys := make([]Key, len(names))
	for i, name := range names {
		keys[i].Name = name
	}
	return keys
}

// InvalidateOptions say how strict an invalidation is, and which members must
// confirm it.
type InvalidateOptions struct {
	Mode    string         // soft, verify (default) or hard
	Wait    registry.Level // "": quorum, and an error if that is not reached
	Timeout time.Duration  // how long to wait, at most 60 s; 0: the node's default
	Count   bool           // have the node set Matched in the confirmation, which may walk all its entries
}

// allWait is how long a node waits by default until all members have confirmed
// an invalidation.
const allWait = 6 * time.Second

// travelWait is the most that a leaf adds to that for its round trips to the members.
const travelWait = 30 * time.Second

// fleetWait is how long a node may wait by default for a majority, and then for the
// longest lease that leaves can have.
const fleetWait = 5*time.Minute + 2*allWait + travelWait

// A Confirmation says which members have an invalidation. Done is false if the
// requested level was not reached in time. The invalidation goes on then, and
// [Client.Invalidation] returns how far it got.
type Confirmation struct {
	registry.Confirmation
	Done bool `json:"done"`
}

// Invalidate invalidates what sel covers. If the error is a *Problem of kind
// "not-durable", the invalidation is in effect, but is not on the node's disk,
// so a restart may undo it. With the kind "no-majority", it is in effect on that
// node, and may be lost with it. Invalidate needs the admin port.
func (c *Client) Invalidate(ctx context.Context, sel Selectors, o InvalidateOptions) (Confirmation, error) {
	body := struct {
		Selectors
		Mode    string         `json:"mode,omitempty"`
		Wait    registry.Level `json:"wait,omitempty"`
		Timeout string         `json:"timeout,omitempty"`
	}{sel, o.Mode, o.Wait, timeoutText(o.Timeout)}
	wait := o.Timeout
	if wait == 0 && o.Wait == registry.LevelFleet {
		wait = fleetWait
	} else if wait == 0 && o.Wait != registry.LevelLocal {
		wait = allWait + travelWait
	}
	k := call{method: http.MethodPost, path: "/v1/invalidate", body: body, wait: wait}
	if o.Count {
		k.header = http.Header{"Prefer": {"count"}}
	}
	return c.confirmation(ctx, k)
}

// Invalidation returns how far the invalidation with this id has got. A node
// remembers an invalidation for an hour.
func (c *Client) Invalidation(ctx context.Context, id string) (Confirmation, error) {
	return c.confirmation(ctx, call{path: "/v1/invalidations/" + escape(id)})
}

func (c *Client) confirmation(ctx context.Context, k call) (Confirmation, error) {
	var out Confirmation
	a, err := c.call(ctx, k, &out.Confirmation)
	if err == nil && out.ID == "" {
		return out, c.unconfirmed(k, a)
	}
	out.Done = a.status == http.StatusOK
	return out, err
}

// refreshWait is how long a node works on a refresh by default before it
// answers 202.
const refreshWait = 30 * time.Second

// Refresh makes the node fetch everything again that sel covers, and returns
// the report. If that takes longer than timeout (0: 30 s), the report is still
// Running, and [Client.Report] returns the rest later. Refresh needs the admin
// port.
func (c *Client) Refresh(ctx context.Context, sel Selectors, timeout time.Duration) (registry.Report, error) {
	body := struct {
		Selectors
		Timeout string `json:"timeout,omitempty"`
	}{sel, timeoutText(timeout)}
	if timeout == 0 {
		timeout = refreshWait
	}
	k := call{method: http.MethodPost, path: "/v1/refresh", body: body, wait: timeout}
	a, err := c.do(ctx, k)
	if err != nil {
		return registry.Report{}, err
	}
	if a.status == http.StatusAccepted && len(bytes.TrimSpace(a.body)) == 0 {
		return registry.Report{Running: true}, nil
	}
	var report registry.Report
	if json.Unmarshal(a.body, &report) != nil || report.ID == "" && !report.Running {
		return registry.Report{}, c.unconfirmed(k, a)
	}
	report.Running = report.Running || a.status == http.StatusAccepted
	return report, nil
}

// Report returns the report of the node's last load or refresh.
func (c *Client) Report(ctx context.Context) (registry.Report, error) {
	return get[registry.Report](ctx, c, "/v1/report")
}

// Status returns the node's state.
func (c *Client) Status(ctx context.Context) (registry.NodeStatus, error) {
	return get[registry.NodeStatus](ctx, c, "/v1/status")
}

// Members returns the nodes of the cluster.
func (c *Client) Members(ctx context.Context) ([]registry.MemberStatus, error) {
	out, err := get[struct {
		Members []registry.MemberStatus `json:"members"`
	}](ctx, c, "/v1/members")
	return out.Members, err
}

// Fleet returns the members, and a page of the leaves below them. A Limit of 0 stands
// for the node's default.
func (c *Client) Fleet(ctx context.Context, q registry.FleetQuery) (registry.Fleet, error) {
	values := url.Values{"q": {q.Contains}, "parent": {q.Parent}, "after": {q.After}}
	if q.Limit != 0 {
		values.Set("limit", strconv.Itoa(q.Limit))
	}
	if q.Absent {
		values.Set("absent", "true")
	}
	maps.DeleteFunc(values, func(_ string, v []string) bool { return v[0] == "" })
	return get[registry.Fleet](ctx, c, "/v1/fleet?"+values.Encode())
}

// Forget removes a dead member or a lost leaf, given its name or id. The
// caller vouches that the member is gone for good. A *Problem of kind
// "not-found" says that there is no such member. One of kind "bad-request" says
// that the member is alive, or that several members have this name.
func (c *Client) Forget(ctx context.Context, member string) error {
	return c.removeMember(ctx, member, "forget", "forgotten")
}

// Expel removes a member from the cluster, given its name or id, even if the
// member is alive. To keep it out, the key that it knows has to be removed as
// well, see [Client.Rotate].
func (c *Client) Expel(ctx context.Context, member string) error {
	return c.removeMember(ctx, member, "expel", "expelled")
}

// Join makes one cluster of the node's and another, given the gossip.peer_listen of
// one of its members. It returns once the node is synced with the members of both.
func (c *Client) Join(ctx context.Context, address string) error {
	body := struct {
		Address string `json:"address"`
	}{address}
	return c.change(ctx, call{path: "/v1/members/join", body: body, wait: joinWait}, "joined")
}

// joinWait is how long a node waits for two clusters to be synced.
const joinWait = 20 * time.Second

func (c *Client) removeMember(ctx context.Context, member, how, done string) error {
	return c.change(ctx, call{path: "/v1/members/" + url.PathEscape(member) + "/" + how}, done)
}

// Registries returns the registries as the node sees them.
func (c *Client) Registries(ctx context.Context) ([]registry.RegistryStatus, error) {
	out, err := get[struct {
		Registries []registry.RegistryStatus `json:"registries"`
	}](ctx, c, "/v1/registries")
	return out.Registries, err
}

// Coverage returns the node's forecast for an outage of each registry. The error of a
// release without forecasts matches [ErrNotFound].
func (c *Client) Coverage(ctx context.Context) ([]registry.Coverage, error) {
	out, err := get[struct {
		Coverage []registry.Coverage `json:"coverage"`
	}](ctx, c, "/v1/coverage")
	return out.Coverage, err
}

// Plugins returns what the node knows of each plugin, in the order of the
// configuration.
func (c *Client) Plugins(ctx context.Context) ([]registry.PluginStatus, error) {
	out, err := get[struct {
		Plugins []registry.PluginStatus `json:"plugins"`
	}](ctx, c, "/v1/plugins")
	return out.Plugins, err
}

// change asks for a change that the node confirms with the field done. The status alone
// proves nothing, because some servers answer 200 to every request.
func (c *Client) change(ctx context.Context, k call, done string) error {
	if k.method = http.MethodPost; k.body == nil {
		k.body = struct{}{}
	}
	var fields map[string]any
	a, err := c.call(ctx, k, &fields)
	if err == nil && fields[done] == nil {
		return c.unconfirmed(k, a)
	}
	return err
}

// A Readiness says whether a node wants traffic. Degraded lists what is wrong
// with the node, which may be ready all the same.
type Readiness struct {
	Ready    bool             `json:"ready"`
	Degraded []string         `json:"degraded"`
	Faults   []registry.Fault `json:"faults,omitempty"` // only for a token that may read the status
}

// Ready asks whether the node wants traffic. It is no error if it does not.
func (c *Client) Ready(ctx context.Context) (Readiness, error) {
	var r Readiness
	_, err := c.call(ctx, call{path: "/readyz"}, &r, http.StatusServiceUnavailable)
	return r, err
}

func get[T any](ctx context.Context, c *Client, path string) (T, error) {
	var out T
	_, err := c.call(ctx, call{path: path}, &out)
	return out, err
}

func timeoutText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}
