package adapter_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// An echoServer is the registry that testdata/adapter/echo.c asks. It keeps its
// records in memory.
type echoServer struct {
	requested testkit.Moment

	t       testing.TB
	address string
	server  *httptest.Server // nil: the server is down

	mu      sync.Mutex // protects the fields below
	mode    string     // garble, truncate, hang
	hung    chan struct{}
	epoch   int
	records map[string][]byte
	changed []string // the names that changed, newest last; the n-th change made version n
}

func newEchoServer(t testing.TB) *echoServer {
	s := &echoServer{t: t, address: testkit.Address(t), records: map[string][]byte{}}
	s.start()
	return s
}

// start makes the server listen, at the same address as before.
func (s *echoServer) start() {
	s.server = &httptest.Server{Listener: testkit.Listen(s.t, s.address), Config: &http.Server{Handler: s}}
	s.server.Start()
}

func (s *echoServer) stop() {
	s.set("")
	if s.server != nil {
		s.server.CloseClientConnections()
		s.server.Close()
		s.server = nil
	}
}

func (s *echoServer) set(mode string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hung != nil {
		close(s.hung)
		s.hung = nil
	}
	if s.mode = mode; mode == "hang" {
		s.hung = make(chan struct{})
	}
}

func (s *echoServer) put(name string, instances ...registry.Instance) {
	list := make([]map[string]any, len(instances))
	for i, in := range instances {
		list[i] = map[string]any{"id": in.ID, "address": in.Main().Address, "port": in.Main().Port, "health": "passing"}
	}
	text, err := json.Marshal(map[string]any{"name": name, "instances": list})
	if err != nil {
		s.t.Error(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records[name] = text
	s.changed = append(s.changed, name)
}

func (s *echoServer) remove(names ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		delete(s.records, name)
		s.changed = append(s.changed, name)
	}
}

// reset removes some names and forgets all changes, so that watches must begin
// anew.
func (s *echoServer) reset(remove ...string) {
	s.remove(remove...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.epoch++
	s.changed = nil
}

func (s *echoServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requested.Note()
	s.mu.Lock()
	mode, hung := s.mode, s.hung
	status, text := s.answerLocked(w.Header(), r)
	s.mu.Unlock()
	switch mode {
	case "hang":
		select {
		case <-hung:
		case <-r.Context().Done():
		}
		panic(http.ErrAbortHandler)
	case "garble":
		_, _ = w.Write([]byte("<p>garbage\x00\xff"))
	case "truncate":
		text = append(text, strings.Repeat(" ", 100)...)
		w.Header().Set("Content-Length", strconv.Itoa(2*len(text)))
		_, _ = w.Write(text)
		panic(http.ErrAbortHandler)
	default:
		w.WriteHeader(status)
		_, _ = w.Write(text)
	}
}

func (s *echoServer) answerLocked(h http.Header, r *http.Request) (int, []byte) {
	name, one := strings.CutPrefix(r.URL.Path, "/s/")
	switch {
	case one && s.records[name] == nil:
		return http.StatusNotFound, nil
	case one:
		tag := fmt.Sprintf(`"%d-%d"`, s.epoch, 1+lastIndex(s.changed, name))
		if r.Header.Get("If-None-Match") == tag {
			return http.StatusNotModified, nil
		}
		h.Set("ETag", tag)
		return http.StatusOK, s.records[name]
	case r.URL.Path == "/names":
		return http.StatusOK, s.pageLocked(h, r.FormValue("after"))
	case r.URL.Path == "/poll":
		return http.StatusOK, s.changesLocked(r.FormValue("from"))
	}
	return http.StatusNotFound, nil
}

func lastIndex(list []string, name string) int {
	for i := len(list) - 1; i >= 0; i-- {
		if list[i] == name {
			return i
		}
	}
	return -1
}

// pageLocked returns a page with two names, and the name after which the next
// page begins.
func (s *echoServer) pageLocked(h http.Header, after string) []byte {
	var page []string
	for _, name := range slices.Sorted(maps.Keys(s.records)) {
		if name <= after {
			continue
		}
		if len(page) == 2 {
			h.Set("X-Next", page[1])
			break
		}
		page = append(page, name)
	}
	return []byte(strings.Join(page, "\n"))
}

func (s *echoServer) changesLocked(from string) []byte {
	var text strings.Builder
	epoch, at, _ := strings.Cut(from, ".")
	since, _ := strconv.Atoi(at)
	names := slices.Sorted(maps.Keys(s.records))
	switch {
	case from == "":
	case epoch != strconv.Itoa(s.epoch):
		text.WriteString("A\n")
	default:
		names = s.changed[since:]
	}
	for i, name := range names {
		switch rec := s.records[name]; {
		case rec == nil:
			fmt.Fprintf(&text, "D %s\n", name)
		case from != "" && i%2 == 1:
			fmt.Fprintf(&text, "I %s\n", name)
		default:
			fmt.Fprintf(&text, "U %s %s\n", name, rec)
		}
	}
	fmt.Fprintf(&text, "C %d.%d\nW 20\n", s.epoch, len(s.changed))
	return []byte(text.String())
}

func (s *echoServer) url() string { return "http://" + s.address }

// echoOptions returns the options of the echo guest, which asks the registry at
// url.
func echoOptions(url string) adapter.Options {
	o := adapter.Defaults()
	o.Name, o.Plugin = "echo", filepath.Join("..", "testdata", "adapter", "echo.wasm")
	o.Config = map[string]any{"url": url}
	o.Allow = registry.Strings{url}
	o.Poll = 100 * time.Millisecond
	o.Timeout = 30 * time.Second
	return o
}

// adapterHost returns a host without filters, which the caller closes.
func adapterHost(t testing.TB, o plugins.HostOptions) *plugins.Host {
	t.Helper()
	h, err := plugins.NewHost(nil, o)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// openEcho opens an adapter on its own host.
func openEcho(t testing.TB, o adapter.Options, ho plugins.HostOptions) *adapter.Adapter {
	t.Helper()
	h := adapterHost(t, ho)
	t.Cleanup(h.Close)
	a, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	})
	return a
}

// serve starts a server that ends with the test, and returns its URL.
func serve(t testing.TB, handler http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	return s.URL
}

// writing writes a text to a new file, and returns the path.
func writing(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// manifest writes a manifest for an adapter, with these additional lines.
func manifest(t testing.TB, lines string) string {
	return writing(t, "m.yaml", "name: echo\nkind: adapter\nabi: \"1.0\"\n"+lines)
}

// pairOf looks up a name, and returns one value of the record's metadata.
func pairOf(t testing.TB, a *adapter.Adapter, name, key string) string {
	t.Helper()
	rec, err := a.Lookup(t.Context(), name, nil)
	if err != nil {
		t.Fatalf("%.200q: %v", name, err)
	}
	value, ok := rec.Metadata.Get(key)
	if !ok {
		t.Fatalf("%.200q: metadata %v, %s expected", name, rec.Metadata, key)
	}
	return value
}

// fails looks up a name. The lookup must fail with an error that names the
// registry, the plugin and the export, and must be counted as a failure of this
// kind.
func fails(t testing.TB, a *adapter.Adapter, name, kind, text string) *registry.UpstreamError {
	t.Helper()
	before := a.Status().Failures[kind]
	_, err := a.Lookup(t.Context(), name, nil)
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || up.Registry != "echo" || errors.Is(err, registry.ErrNotFound) {
		t.Fatalf("%.200q: %v, an UpstreamError expected", name, err)
	}
	if f, ok := errors.AsType[*guest.Failure](err); !ok || f.Kind != kind {
		t.Errorf("%.200q: %v, of kind %+v; %s expected", name, err, f, kind)
	}
	if !strings.HasPrefix(up.Err.Error(), "plugin echo, ec_lookup: ") || !strings.Contains(err.Error(), text) {
		t.Errorf("%.200q: %v\nwant %s", name, err, text)
	}
	if after := a.Status().Failures[kind]; after != before+1 {
		t.Errorf("%.200q: %d failures of kind %s, %d before", name, after, kind, before)
	}
	return up
}

// lineLog returns a logger that writes to text.
func lineLog(text *strings.Builder) *slog.Logger {
	return slog.New(slog.NewTextHandler(text, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// empty answers each request with a record that has no instances.
func empty(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }
