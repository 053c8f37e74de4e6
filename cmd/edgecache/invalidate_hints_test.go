package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestSelectorsThatMatchNothingGetAHint(t *testing.T) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cache-Control", "max-age=3600") }))
	t.Cleanup(origin.Close)
	services, listen := filepath.Join(t.TempDir(), "services.yaml"), testkit.Address(t)
	testkit.WriteFile(t, services, "services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]}, {name: web2, instances: [{address: 10.0.0.2, port: 80}]}]")
	admin := runNode(t, twoPorts+fmt.Sprintf(`registries:
  - {name: apps, type: file, path: %q, watch: false, warm: watched}
  - {name: api, type: http, address: %q, listen: %q}
`, services, origin.URL, listen), func(c *config.Config) { c.Node.DataDir = "" })
	expectRun(t, cli.ExitDone, "10.0.0.1", "get", "web", "--address", admin)
	res, err := origin.Client().Get("http://" + listen + "/r/1?page=2")
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, res.Body)
	res.Body.Close()
	for args, want := range map[string]string{
		"web,db":               "a comma does not separate names",
		"all":                  "did you mean --all?",
		"* --registry apps":    "did you mean --registry apps --all?",
		"apps":                 "did you mean --registry apps?",
		"apps/web":             "did you mean web --registry apps?",
		"wbe":                  "did you mean web?",
		"wbe --registry apps":  "did you mean web --registry apps?",
		"--url /r/1":           "did you mean --prefix '/r/1?'?",
		"--url /r/1?a=b":       "",
		"web":                  "",
		"web2 --registry apps": "",
		"team/billing":         "",
	} {
		code, _, errs := command(t, admin, strings.Fields("invalidate "+args)...)
		if code != cli.ExitDone || !strings.Contains(errs, want) || want == "" && errs != "" {
			t.Errorf("%s = %d, %q; want %q", args, code, errs, want)
		}
	}
	for _, args := range []string{"/price", "/price --registry api", "http://mirror.example/price"} {
		if code, _, errs := command(t, admin, strings.Fields("invalidate "+args)...); code == cli.ExitDone || !strings.Contains(errs, `(--url) expected, like "/price"`) {
			t.Errorf("%s = %d, %q", args, code, errs)
		}
	}
}
