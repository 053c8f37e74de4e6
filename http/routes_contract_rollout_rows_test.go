package http_test

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// contractRollouts knows a rollout of the plugin "zone", and a reload unless it is cold. Its errors repeat what it was asked.
type contractRollouts struct{ cold bool }

func (contractRollouts) Upload(_ string, offset int, _ []byte) error {
	if offset != 0 {
		return errors.New("offset: 0 expected")
	}
	return nil
}

func (f contractRollouts) Start(_ context.Context, r registry.RolloutRequest) (registry.Rollout, error) {
	report, ok := f.Report(r.Plugin)
	if !ok || r.Undo {
		return report, errors.New("observe " + r.Observe.String())
	}
	return report, nil
}

func (f contractRollouts) Report(plugin string) (registry.Rollout, bool) {
	trial := &registry.PluginTrial{Names: 1, Calls: []string{"list"}, Differing: 1, Refusal: "it fails", Fault: "it fails",
		Losses: []registry.PluginLoss{{What: "instances", Lost: 1, Of: 2, Usual: true, Examples: "web"}}, Differences: []registry.PluginDifference{
			{Registry: "consul", Service: "web", Request: "zone", Change: "fails", Running: "instances [a]", New: "trap"}}}
	return registry.Rollout{ID: "1", Plugin: plugin, Coordinator: "edge-1", State: registry.RolloutUndone, Error: "failures rose", Sequence: 1,
		Nodes: []registry.RolloutNode{{Name: "edge-1", State: registry.NodeReturned, Error: "failures rose", Running: "a", New: "b", Trial: trial,
			Changes: "http.tokens", Kept: "http.tokens"}}}, plugin == "zone" || plugin == registry.ConfigRollout && !f.cold
}

func (contractRollouts) Versions(context.Context) []registry.PluginVersion {
	return []registry.PluginVersion{{Node: "edge-1", Plugin: "zone", Runs: "a", From: "deploy", Sequence: 1}, {Node: "edge-2", Error: "no connection"}}
}

var contractRolloutRows = slices.Concat([]contractRow{
	{at: "open/admin", target: "/v1/plugins/zone/upload", header: jsonType, body: `{"sha256":"a","offset":1,"bytes":"AAAA"}`, status: 400, word: "bad-request", match: "0 expected"},
	{at: "open/admin", target: "/v1/plugins/zone/upload", header: jsonType, body: `{"bytes":"?"}`, status: 400, word: "bad-request", match: "base64 expected"},
	{at: "open/admin", target: "/v1/plugins/zone/deploy", header: jsonType, body: `{}`, status: 400, word: "bad-request", match: `"parameter":"sha256"`},
	{at: "open/admin", target: "/v1/plugins/zone/deploy", header: jsonType, body: `{"sha256":"a","observe":"2h"}`, status: 400, word: "bad-request", match: `"parameter":"observe"`},
	{at: "open/admin", target: "/v1/plugins/zone/deploy", header: jsonType, body: `{"sha256":"a","max_loss":"0.1"}`, status: 400, word: "bad-request", match: `"parameter":"max_loss"`},
	{at: "open/admin", target: "/v1/plugins/none/deploy", header: jsonType, body: `{"sha256":"a"}`, status: 422, word: "bad-config", match: "observe 1m0s"},
	{at: "open/admin", target: "/v1/plugins/none/deploy", header: jsonType, body: `{"sha256":"a","observe":"0s"}`, status: 422, word: "bad-config", match: "observe 0s"},
	{at: "open/admin", target: "/v1/plugins/none/rollback", header: jsonType, body: `{"to_file":true}`, status: 422, word: "bad-config", match: "observe 0s"},
	{at: "open/admin", target: "/v1/plugins/zone/rollout", status: 200, match: `"state":"undone"`},
	{at: "open/admin", target: "/v1/plugins/zone/rollout?x=1", status: 400, word: "bad-request"},
	{at: "open/admin", target: "/v1/plugins/none/rollout", status: 404, word: "not-found"},
	{at: "tokens/admin", target: "/v1/plugins/zone/rollout", status: 401, word: "unauthenticated"},
	{at: "tokens/admin", target: "/v1/plugins/zone/rollout", header: bearer + "read-secret", status: 403, word: "forbidden"},
	{at: "tokens/admin", target: "/v1/plugin-versions", header: bearer + "read-secret", status: 200, match: `"from":"deploy"`},
	{at: "open/admin", target: "/v1/plugin-versions?x=1", status: 400, word: "bad-request"},
	{at: "tokens/admin", target: "/v1/plugin-versions", status: 401, word: "unauthenticated"},
	{at: "tokens/admin", target: "/v1/plugin-versions", header: bearer + "ci-secret", status: 403, word: "forbidden"},
	{at: "open/admin", target: "/v1/cluster/reload", header: jsonType, body: `{"undo":true,"observe":"2s"}`, status: 422, word: "bad-config", match: "observe 2s"},
	{at: "open/admin", target: "/v1/cluster/reload", status: 200, match: `"kept"`},
	{at: "cold/admin", target: "/v1/cluster/reload", status: 404, word: "not-found"},
	{at: "open/admin", target: "/v1/cluster/reload?x=1", status: 400, word: "bad-request"},
	{at: "tokens/admin", target: "/v1/cluster/reload", status: 401, word: "unauthenticated"},
	{at: "tokens/admin", target: "/v1/cluster/reload", header: bearer + "read-secret", status: 403, word: "forbidden"},
}, rolloutRows("/v1/cluster/reload", `{"dry_run":true,"force":true,"undo":false,"observe":"2s"}`, 202),
	rolloutRows("/v1/plugins/zone/upload", `{"sha256":"a","offset":0,"bytes":"AAAA"}`, 200),
	rolloutRows("/v1/plugins/zone/deploy", `{"sha256":"a","manifest":"AAAA","signature":"AAAA","dry_run":false,"force":true,"after":"1","max_loss":"10%","observe":"2s"}`, 202),
	rolloutRows("/v1/plugins/zone/rollback", `{"dry_run":true,"to_file":true}`, 202))

// rolloutRows has the rows that the routes with a body share.
func rolloutRows(target, body string, status int) []contractRow {
	return []contractRow{
		{at: "open/admin", target: target + "?x=1", header: jsonType, body: body, status: 400, word: "bad-request"},
		{at: "open/admin", target: target, header: "Content-Type: text/plain", body: body, status: 415, word: "media-type"},
		{at: "open/admin", target: target, header: jsonType, body: strings.Repeat(" ", 65<<10), status: 413, word: "too-large"},
		{at: "tokens/admin", target: target, header: jsonType, body: body, status: 401, word: "unauthenticated"},
		{at: "tokens/admin", target: target, header: jsonType + "\n" + bearer + "ci-secret", body: body, status: 403, word: "forbidden"},
		{at: "tokens/admin", target: target, header: jsonType + "\n" + bearer + "root-secret", body: body, status: status},
	}
}
