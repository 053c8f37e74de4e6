package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

func TestSelectorsThatMatchNothingGetAHint(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"POST /v1/invalidate": {200, `{"id":"a","members":1,"confirmed":["a"],"matched":0}`},
		"GET /v1/registries":  {200, `{"registries":[{"name":"consul"}]}`},
		"GET /v1/services":    {200, `{"services":[{"name":"web2","registry":"consul"}]}`},
		"GET /v1/entries":     {200, `{"entries":[{"name":"r/1?page=2#","registry":"api"},{"name":"web","registry":"consul"}]}`},
	})
	for args, want := range map[string]string{
		"web,db":         "spaces, not commas",
		"all":            "--all selects everything",
		"consul":         "--registry consul selects all of it",
		"consul/web":     "give web --registry consul",
		"wbe":            "did you mean web?",
		"--url /r/1":     "--prefix '/r/1?' selects",
		"--url /r/1?a=b": "",
		"web":            "",
		"web2":           "",
		"team/billing":   "",
	} {
		code, _, errs := command(t, node.URL, strings.Fields("invalidate "+args)...)
		if code != cli.ExitDone || !strings.Contains(errs, want) || want == "" && errs != "" {
			t.Errorf("%s = %d, %q; want %q", args, code, errs, want)
		}
	}
}
