package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

func TestThePluginsOfANodeAndTheirFailures(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/plugins": {200, `{"plugins":[{"name":"zone","kind":"filter","plugin":"zone 1.1","sha256":"0123456789abcdef","state":"failing",
			"generation":2,"calls":900,"failures":{"trap":70,"fuel":1},"running":{"calls":200,"failed":3,"own":3,"unfiltered":2},"unfiltered":7,"recent_failures":[
			{"at":"2026-01-02T03:04:05Z","count":2,"kind":"trap","service":"billing","plugin":"zone 1.0","sha256":"fedcba9876543210","error":"no port"}]}]}`},
		"GET /v1/plugin-versions":  {200, `{"versions":[]}`},
		"GET /v1/fleet":            {200, `{}`},
		"GET /v1/explanations/web": {200, `{"name":"web","outcome":"fresh","filters":[{"filter":"zone","outcome":"applied","dropped":["w1","w3"],"reordered":true}]}`},
	})
	for _, row := range []struct {
		args string
		code int
		want string
	}{
		{"plugin list", 0, "zone filter zone 1.1 0123456789ab failing 200 3 (1.5%) 2"},
		{"plugin list --builtin", 0, "tenant filter c Shows each tenant"},
		{"plugin failures zone", 0, "2026-01-02T03:04:05Z 2 billing zone 1.0 fedcba987654 trap no port"},
		{"plugin failures other", cli.ExitNotFound, `the node runs no plugin "other"`},
		{"get web --explain", 0, "filter zone applied, dropped w1 w3, changed the order"},
	} {
		code, out, errs := command(t, node.URL, strings.Fields(row.args)...)
		if code != row.code || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), row.want) {
			t.Errorf("%s = %d\n%s%swant %s", row.args, code, out, errs, row.want)
		}
	}
}
