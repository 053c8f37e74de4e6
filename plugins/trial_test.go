package plugins_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// held has the services s0 to s9, of which s3 has three instances and the others two.
type held struct {
	turns int // how many calls the rate still allows
}

func (*held) Sample(_ int, wanted func(registry.Key) bool) (records []*registry.Record) {
	for n := range 10 {
		rec := &registry.Record{Key: registry.Key{Registry: "echo", Name: fmt.Sprint("s", n)}, Instances: []registry.Instance{{ID: "a"}, {ID: "b"}}}
		if n == 3 {
			rec.Instances = append(rec.Instances, registry.Instance{ID: "c"})
		}
		if rec.Seal(1); wanted(rec.Key) {
			records = append(records, rec)
		}
	}
	return records
}

func (h *held) AwaitTurn(ctx context.Context, _ string) (context.Context, bool) {
	h.turns--
	return ctx, h.turns >= 0
}

func hostile(module string) []filter.Options {
	o := filter.Defaults()
	o.Name, o.OnFailure, o.May = "f", "closed", []guest.May{"drop", "reorder", "deny"}
	o.Plugin, o.Manifest = "testdata/hostile/"+module+".wasm", "testdata/hostile/hostile.yaml"
	return []filter.Options{o}
}

// try returns the text of the refusal, or "".
func try(t *testing.T, h *plugins.Host, filters []filter.Options, adapters []adapter.Options, turns int) string {
	t.Helper()
	plan, err := h.Prepare(filters)
	if err != nil {
		t.Fatal(err)
	}
	defer plan.Abandon()
	if err := plan.Try(t.Context(), adapters, &held{turns}); err != nil {
		return err.Error()
	}
	return ""
}

func TestWhichVersionsOfAFilterAreRefused(t *testing.T) {
	for _, row := range []struct {
		name, running, next string
		change              func(*filter.Options)
		want                string
	}{
		{"one name fails", "scribble", "moody", nil, "fails for 1 of 10 names that the running one answers: s3 (trap: unreachable"},
		{"the name is not filtered", "scribble", "moody", func(o *filter.Options) { o.Services = []string{"s1"} }, ""},
		{"it failed before", "trap-divide", "moody", nil, ""},
		{"other instances", "moody", "scribble", nil, ""},
		{"garbage of earlier calls", "scribble", "garbage", func(o *filter.Options) {
			o.Manifest, o.May = "testdata/hostile/rewrite.yaml", []guest.May{guest.MayDrop, guest.MayRewrite}
		}, ""},
		{"all are denied", "moody", "verdict-deny", nil, "loses 9 of 9 names that the running one answers: s0 (denied with 403), s1"},
		{"all are denied by new settings", "moody", "verdict-deny", func(o *filter.Options) { o.Config = map[string]any{"allow": ""} }, ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			h, err := plugins.NewHost(hostile(row.running), plugins.HostOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer h.Close()
			next := hostile(row.next)
			if row.change != nil {
				row.change(&next[0])
			}
			got := try(t, h, next, nil, 0)
			if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
				t.Errorf("refusal %q, want %q", got, row.want)
			}
			if s := h.Status()[0]; s.Calls != 0 || len(s.Failures) != 0 || s.State != registry.PluginOK || !strings.Contains(s.Error, row.want) {
				t.Errorf("status after the trial: %+v", s)
			}
		})
	}
}

func TestWhichVersionsOfAnAdapterAreRefused(t *testing.T) {
	var down atomic.Bool
	var asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		version, name, _ := strings.Cut(r.URL.Path[1:], "/s/")
		switch {
		case down.Load(), version == "unreached", version == "flaky" && name == "s1":
			w.WriteHeader(http.StatusServiceUnavailable)
		case version == "wrong-path", version == "one-less" && name == "s1":
			http.NotFound(w, r)
		case version == "empty":
			fmt.Fprint(w, `{"instances":[]}`)
		case version == "garbled" && name == "s1":
			fmt.Fprint(w, `<p>`)
		default:
			fmt.Fprint(w, `{"instances":[{"id":"a","address":"127.0.0.1"},{"id":"b","address":"127.0.0.2"}]}`)
		}
	}))
	defer server.Close()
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
	running, err := h.OpenAdapter(options("running"))
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	for _, row := range []struct {
		version      string
		down         bool
		turns, asked int
		want         string
	}{
		{"running", false, 100, 0, ""},
		{"good", false, 100, 11, ""}, // only s3 has changed, so that the running version is asked
		{"one-less", false, 100, 13, ""},
		{"flaky", false, 100, 13, ""},
		{"garbled", false, 100, 13, "fails for 1 of 10 names that the running one answers: s1 (output: "},
		{"wrong-path", false, 100, 30, "loses 10 of 10 names that the running one answers: s0 (not found), s1 (not found), s2 (not found), …"},
		{"wrong-path", false, 7, 7, "loses 2 of 2 names"},
		{"empty", false, 100, 30, "loses 10 of 10 names"},
		{"unreached", false, 100, 30, "loses 10 of 10 names"},
		{"good", true, 100, 4, ""},
	} {
		down.Store(row.down)
		asked.Store(0)
		got := try(t, h, nil, []adapter.Options{options(row.version)}, row.turns)
		if (got == "") != (row.want == "") || !strings.Contains(got, row.want) || asked.Load() != int64(row.asked) {
			t.Errorf("%+v: refusal %q after %d requests", row, got, asked.Load())
		}
	}
	if s := running.Status(); len(s.Failures) != 0 || s.Generation != 1 {
		t.Errorf("status after the trials: %+v", s)
	}
}
