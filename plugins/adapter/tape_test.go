package adapter_test

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/recording"
	"github.com/edgecache/edgecache/registry"
)

// taped opens an adapter, and returns the host that has its lines and failures.
func taped(t *testing.T, o adapter.Options) (*plugins.Host, *adapter.Adapter) {
	t.Helper()
	h := adapterHost(t, plugins.HostOptions{})
	t.Cleanup(h.Close)
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	return h, a
}

// failsAlike returns the fixture of the newest failure, with which the module must fail
// as it has in the node.
func failsAlike(t *testing.T, h *plugins.Host, m *guest.Module) string {
	t.Helper()
	f, err := h.Fixture("echo", "")
	if err != nil {
		t.Fatal(err)
	}
	if err := verdict(t, m, f.YAML); err == nil || !strings.HasSuffix(err.Error(), f.Failure.Error) || strings.Contains(f.YAML, "MADE") {
		t.Errorf("the call has failed with %s, and its fixture with %v:\n%s", f.Failure.Error, err, f.YAML)
	}
	return f.YAML
}

func TestAFailedCallBecomesAFixture(t *testing.T) {
	o := echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/MADE-UP-1/s/web":
			_, _ = io.WriteString(w, `{"metadata": {"token": "MADE-UP-2"},`+"\r\n\t"+`"instances": 7}`)
		case "/MADE-UP-1/s/binary":
			_, _ = io.WriteString(w, "\xff")
		case "/MADE-UP-1/s/large":
			_, _ = io.WriteString(w, strings.Repeat(" ", 1<<20)+"[")
		case "/MADE-UP-1/poll":
			_, _ = io.WriteString(w, "X trap\n")
		default:
			w.WriteHeader(http.StatusTeapot)
		}
	}))
	o.Config = map[string]any{"url": o.Allow[0] + "/MADE-UP-1", "api_key": "MADE-UP-1"}
	h, a := taped(t, o)
	m, err := guest.Load(o.Plugin, "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer m.Keep()()
	fails(t, a, "web", "output", "instances")
	if err := verdict(t, m, strings.Replace(failsAlike(t, h, m), ": 7", ": []", 1)); err != nil {
		t.Errorf("without the cause: %v", err)
	}
	fails(t, a, "binary", "output", "UTF-8")
	failsAlike(t, h, m)
	_, _ = a.List(t.Context())
	failsAlike(t, h, m)
	_ = a.Watch(t.Context(), registry.Revision{}, nil, func(registry.Event) {})
	if text := failsAlike(t, h, m); !strings.Contains(text, `poll: ""`) {
		t.Errorf("it is no poll:\n%s", text)
	}
	fails(t, a, "large", "output", "")
	if _, err := h.Fixture("echo", "large"); err == nil || !strings.Contains(err.Error(), "more than 1048576 bytes") {
		t.Errorf("a large call: %v", err)
	}
}

func TestAFailureOnASocketBecomesAFixtureAndLines(t *testing.T) {
	s, m := listen(t, "tcp", "127.0.0.1:0", echoes), wiredModule(t)
	stream := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) { _, _ = io.WriteString(conn, "U a\nC 1\nf 7\n") })
	o := wiredOptions(s.url, stream.url)
	o.Config = map[string]any{"url": stream.url, "password": "MADE-UP-PASSWORD"}
	h, a := taped(t, o)
	refuses(t, a, "INVALID", "o "+s.url, "x \x10MADE-UP-PASSWORD", "f 5")
	if text := failsAlike(t, h, m); !strings.Contains(text, `request_hex: "1078787878787872656461637465642d31"`) {
		t.Errorf("the password has no placeholder of its length:\n%s", text)
	}
	_ = a.Watch(t.Context(), registry.Revision{}, nil, func(registry.Event) {})
	if text := failsAlike(t, h, m); !strings.Contains(text, "watch: ") {
		t.Errorf("it is no watch:\n%s", text)
	}
	refuses(t, a, "DENIED", "q 01 a.test")
	log, _ := h.Log("echo", 0)
	var got []string
	for _, l := range log.Lines {
		got = append(got, l.Kind+" "+l.Text+" "+l.Outcome)
	}
	if all := strings.Join(got, "\n"); !strings.Contains(all, "socket "+s.url+" open") || !strings.Contains(all, "dns A a.test. the DNS is not among") {
		t.Errorf("its lines are\n%s", all)
	}
}

func TestARecordingOfSocketsIsPassedAndRepeated(t *testing.T) {
	s, m := listen(t, "tcp", "127.0.0.1:0", echoes), wiredModule(t)
	stream := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) { _, _ = io.WriteString(conn, "U a\nC 1\nD a\nC 0\n") })
	o := wiredOptions(s.url, stream.url, "http://127.0.0.1:1", "dns:*.test")
	o.Config = map[string]any{"url": stream.url}
	f, err := adapter.Record(t.Context(), m, o, []adapter.Case{
		{Lookup: "web", Have: "k " + s.url + "\nx a\n"}, {Lookup: "web", Have: "x b\n"}, {Lookup: "web", Have: "q 01 a.other\n"}, {Watch: o.Timeout},
	}, slog.New(slog.DiscardHandler))
	if err != nil || len(f.Sockets) != 2 || len(f.Sockets[0].Dialogue) != 2 || len(f.DNS) != 1 || len(f.Cases[3].Commits) != 2 {
		t.Fatalf("%+v, %v", f, err)
	}
	text, err := recording.YAML(f)
	if err == nil {
		err = verdict(t, m, string(text))
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	trial, err := adapter.NewTrial(m, f, false, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trial.Close()
	for i, want := range []string{"a", "b"} {
		for _, call := range []func(*adapter.Case) (adapter.Outcome, error){trial.Call, trial.Repeat, trial.Repeat} {
			if out, err := call(&f.Cases[i]); err != nil || out.Record.Revision.Token != want {
				t.Fatalf("case %d: %+v, %v", i, out, err)
			}
		}
	}
}
