package plugins_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
)

func TestATrialTellsWhatAnAdapterLosesAndWhy(t *testing.T) {
	server := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch version, path, _ := strings.Cut(r.URL.Path[1:], "/"); {
		case !strings.HasPrefix(path, "s/"):
			w.WriteHeader(http.StatusInternalServerError)
		case version == "portless" && path == "s/s1":
			fmt.Fprint(w, `{"instances":[{"address":"127.0.0.1"}]}`)
		case version == "healthy":
			fmt.Fprint(w, `{"instances":[{"address":"127.0.0.1","port":80,"health":"healthy"}]}`)
		default:
			fmt.Fprint(w, `{"instances":[{"address":"127.0.0.1","port":80}]}`)
		}
	}))
	options := func(version string) adapter.Options {
		o := adapter.Defaults()
		o.Name, o.Plugin, o.Allow, o.Config = "echo", "testdata/adapter/echo.wasm", []string{server.URL}, map[string]any{"url": server.URL + "/" + version}
		return o
	}
	h, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	open := func(version string) *adapter.Adapter {
		a, err := h.OpenAdapter(options(version))
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	running := open("running")
	defer running.Close()

	if got := try(t, h, nil, []adapter.Options{options("healthy")}, 100); strings.Count(got, `"healthy"`) != 1 {
		t.Errorf("the refusal is %s", got)
	}
	if log, err := h.Log("echo", 0); err != nil || !strings.Contains(fmt.Sprint(log.Lines), "fails for 10 of 10 names") {
		t.Errorf("the log is %v, %v", log, err)
	}

	const loses = "the new version loses 1 of 10 names (10%): 1 of 10 instances have no port, as in s1"
	c, err := h.StageAdapter(t.Context(), options("portless"), nil, &held{100})
	got := reportOf(t, c, err)
	for _, want := range []string{`"warnings":["` + loses, `"new":"1 of 1 instances have no port"`, "port is missing"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %s in %s", want, got)
		}
	}
	if got := try(t, h, nil, []adapter.Options{options("portless")}, 100); got != "" {
		t.Fatal(got)
	}
	next := open("portless")
	defer next.Close()
	if was, is := running.Status().Warning, next.Status().Warning; was != "" || !strings.HasPrefix(is, loses) {
		t.Errorf("the former version warns %q, and the new one %q", was, is)
	}
}
