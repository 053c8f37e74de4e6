package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAWrongCommandLineGetsItsCure(t *testing.T) {
	for typed, cure := range map[string]string{
		"serve -c my.yaml":         "did you mean --config?",
		"load --rtae 1":            "did you mean --rate?",
		"serve http://127.0.0.1:1": "did you mean --origin http://127.0.0.1:1?",
		"serve --upstream x":       "did you mean --origin?",
		"serve --port 80":          "did you mean --listen?",
		"invalidate web --hard":    "did you mean --mode hard?",
		"status --json":            "did you mean --output json?",
		"stop":                     "SIGTERM",
	} {
		expectRun(t, cli.ExitUsage, cure, strings.Fields(typed)...)
	}
}

func TestAKeyOfAnotherProgramGetsItsCure(t *testing.T) {
	const mirror = `type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:0", `
	file := filepath.Join(t.TempDir(), "edgecache.yaml")
	for keys, cure := range map[string]string{
		`type: consul, url: "http://127.0.0.1:1"`:     "did you mean address?",
		`type: consul, ssl: true`:                     "known here:",
		mirror + `rules: [{path: /a, expires: 1h}]`:   "did you mean ttl?",
		mirror + `rules: [{path: "/users/{id}/pet"}]`: "/users/*/pet expected",
	} {
		testkit.WriteFile(t, file, "registries: [{name: r, "+keys+"}]")
		expectRun(t, 1, cure, "check", "--config", file)
	}
}
