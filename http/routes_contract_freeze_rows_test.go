package http_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// contractFreezes knows the registry "consul". One member never confirms a command that waits for the fleet.
type contractFreezes struct{}

func (contractFreezes) ServiceHistory(scope registry.FreezeScope) (registry.ServiceHistory, error) {
	if scope.Registry == "nomad" {
		return registry.ServiceHistory{}, fmt.Errorf("%w: consul expected", registry.ErrBadFreeze)
	}
	return registry.ServiceHistory{Registry: "consul", Service: scope.Service, Minutes: []registry.HistoryMinute{{Changed: 1, Healthy: 7}}, Freezes: []registry.Freeze{}}, nil
}

func (f contractFreezes) Freeze(ctx context.Context, r registry.FreezeRequest) (registry.FreezeReport, error) {
	report, err := f.Unfreeze(ctx, r)
	report.Freeze = &registry.Freeze{ID: 1 << 60, FreezeScope: r.FreezeScope, At: r.At, Until: time.Unix(0, 0).UTC().Add(r.For), By: r.By}
	return report, err
}

func (f contractFreezes) Unfreeze(_ context.Context, r registry.FreezeRequest) (registry.FreezeReport, error) {
	_, err := f.ServiceHistory(r.FreezeScope)
	if r.Service == "disk" && !r.DryRun {
		err = fmt.Errorf("%w: no space left", registry.ErrNotDurable)
	}
	return registry.FreezeReport{Members: 2, Confirmed: []string{"edge-1"}, Done: r.Wait != registry.LevelFleet}, err
}

func freezeRows(target string) []contractRow {
	const body = `{"registry":"consul","prefix":"a"}`
	return []contractRow{
		{at: "open/admin", target: target, header: jsonType, body: body, status: 200, match: `"confirmed":["edge-1"],"fenced":[],"pending":[]`},
		{at: "open/admin", target: target, header: jsonType, body: `{"wait":"fleet","service":"web","timeout":"1s"}`, status: 202, match: `"done":false`},
		{at: "open/admin", target: target, header: jsonType, body: `{"registry":"nomad"}`, status: 400, word: "bad-request", match: `consul expected`},
		{at: "open/admin", target: target, header: jsonType, body: `{"service":"disk"}`, status: 503, word: "not-durable"},
		{at: "open/admin", target: target, header: jsonType, body: `{"service":"disk","dry_run":true}`, status: 200},
		{at: "open/admin", target: target, header: "Content-Type: text/plain", body: body, status: 415, word: "media-type"},
		{at: "open/admin", target: target, header: jsonType, body: strings.Repeat(" ", 65<<10), status: 413, word: "too-large"},
		{at: "open/data", target: target, header: jsonType, body: body, status: 404, word: "no-such-route"},
		{at: "tokens/admin", target: target, header: jsonType, body: body, status: 401, word: "unauthenticated"},
		{at: "tokens/admin", target: target, header: jsonType + "\n" + bearer + "ci-secret", body: body, status: 403, word: "forbidden"},
	}
}

var contractFreeze = slices.Concat(inspectionRows("/v1/service-history", `"changed":1,"healthy":7}]`), freezeRows("/v1/freeze"), freezeRows("/v1/unfreeze"), []contractRow{
	{at: "open/admin", target: "/v1/service-history?registry=consul&service=web", status: 200, match: `"service":"web"`},
	{at: "open/admin", target: "/v1/service-history?registry=nomad", status: 400, word: "bad-request", match: `consul expected`},
	{at: "open/admin", target: "/v1/freeze", header: jsonType, status: 200,
		body:  `{"registry":"consul","prefix":"shop-","at":"2027-01-04T12:02:00Z","for":"2h","force":true,"extend":false,"dry_run":true}`,
		match: `"id":"1152921504606846976","registry":"consul","prefix":"shop-","at":"2027-01-04T12:02:00Z"` + "\n" + `"until":"1970-01-01T02:00:00Z"`},
	{at: "open/admin", target: "/v1/freeze", header: jsonType, body: `{"at":"noon"}`, status: 400, word: "bad-request", match: `a time such as`},
})
