package trial_test

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/trial"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const testdata = "../../plugins/testdata/"

// A node has the parts of one that a trial needs.
type node struct {
	t      *testing.T
	host   *plugins.Host
	cache  *cache.Cache
	trials *trial.Trials
	routes []cache.Registry
	close  func()
}

func route(name string) cache.Registry {
	return cache.Registry{Name: name, Type: "wasm", Kind: registry.KindService}
}

// start runs some filters, and an adapter if there is one. Otherwise the registry echo has the services
// s0 to s9, of which s3 has three instances and the others two.
func start(t *testing.T, with plugins.HostOptions, filters []filter.Options, adapters ...adapter.Options) *node {
	t.Helper()
	h, err := plugins.NewHost(filters, with)
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, host: h, routes: []cache.Registry{{Name: "echo", Type: "fake", Kind: registry.KindService, Source: tenServices()}}}
	if len(adapters) > 0 {
		n.routes = n.open(adapters[0])
	}
	o := cache.Defaults()
	o.Registries = n.routes
	if n.cache, err = cache.New(o); err != nil {
		t.Fatal(err)
	}
	n.close = sync.OnceFunc(func() {
		_ = n.cache.Close() // its sources never return an error
		h.Close()
	})
	t.Cleanup(n.close)
	if err := n.cache.Open(); err != nil {
		t.Fatal(err)
	}
	n.trials = trial.New(trial.Options{Cache: n.cache, Plugins: h, Logger: slog.New(slog.DiscardHandler)})
	n.trials.Follow(n.routes)
	return n
}

// startHolding is start for a node that has s0 to s9 in memory.
func startHolding(t *testing.T, filters []filter.Options, adapters ...adapter.Options) *node {
	t.Helper()
	return start(t, plugins.HostOptions{}, filters, adapters...).hold()
}

func (n *node) hold() *node {
	for i := range 10 {
		n.ask(fmt.Sprint("s", i), registry.Select{}, nil)
	}
	return n
}

func (n *node) open(o adapter.Options) []cache.Registry {
	n.t.Helper()
	a, err := n.host.OpenAdapter(o)
	if err != nil {
		n.t.Fatal(err)
	}
	r := route(o.Name)
	r.Source, r.Identity, r.Timeout, r.Watch = a, a.Identity(), time.Minute, a.OnlyPolls()
	return []cache.Registry{r}
}

func tenServices() *registrytest.Fake {
	at := func(id, address string) registry.Instance {
		return registry.Instance{ID: id, Weight: 100, Endpoints: []registry.Endpoint{{Address: address}}}
	}
	f := registrytest.NewFake("echo")
	for i := range 10 {
		f.Put(fmt.Sprint("s", i), at("a", "127.0.0.1"), at("b", "127.0.0.2"))
	}
	f.Put("s3", at("a", "127.0.0.1"), at("b", "127.0.0.2"), at("c", "127.0.0.3"))
	return f
}

// ask makes the lookup of a client. One without attributes is the node's own, and passes no filter.
func (n *node) ask(name string, s registry.Select, by registry.Attrs) {
	a := registry.Answerer{Engine: n.cache, Found: n.trials.Note}
	_ = a.Answer(n.t.Context(), &registry.Query{Name: name, MaxAge: -1, Select: s}, by, &registry.Result{}) // the trial shows what it has got
}

// A request has the header x-tenant, unless it is "".
type request string

func (r request) Header(name string) (string, bool) {
	if name != "x-tenant" {
		return "", false
	}
	return string(r), r != ""
}

func (request) Query(string) (string, bool) { return "", false }
func (request) ClientIP() netip.Addr        { return netip.Addr{} }
func (request) ClientToken() string         { return "" }
func (request) ClientZone() string          { return "" }

func (r request) HeaderNames() []string {
	if r == "" {
		return nil
	}
	return []string{"x-tenant"}
}

// compare makes the trial of a reload. It returns the JSON of its reports, and the text of the refusal or "".
func (n *node) compare(routes []cache.Registry, filters []filter.Options, opened ...adapter.Options) (reports, refusal string) {
	n.t.Helper()
	plan, err := n.host.Prepare(filters)
	if err != nil {
		n.t.Fatal(err)
	}
	defer plan.Abandon()
	filters, adapters, err := plan.Options(opened)
	if err != nil {
		n.t.Fatal(err)
	}
	found := n.trials.Try(n.t.Context(), n.trials.Running().Next(routes, adapters, filters))
	for _, c := range found {
		text, _ := json.Marshal(c.Report())
		reports += string(text)
	}
	if err := plan.Judge(found, opened); err != nil {
		refusal = err.Error()
	}
	return reports, refusal
}

// try is compare for the same registries, and returns the refusal.
func (n *node) try(filters []filter.Options, opened ...adapter.Options) string {
	n.t.Helper()
	_, refusal := n.compare(n.routes, filters, opened...)
	return refusal
}

// refuses checks a refusal. want is a part of it, or "" if there must be none.
func refuses(t *testing.T, what any, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%v: refusal %q, want %q", what, got, want)
	}
}

func hostile(module string) []filter.Options {
	o := filter.Defaults()
	o.Name, o.OnFailure, o.May = "f", "closed", []guest.May{"drop", "reorder", "deny"}
	o.Plugin, o.Manifest = testdata+"hostile/"+module+".wasm", testdata+"hostile/hostile.yaml"
	return []filter.Options{o}
}

func tenant() filter.Options {
	o := hostile("")[0]
	o.Plugin, o.Manifest = "builtin:tenant", ""
	return o
}

// keeping returns a filter whose module keeps the instances of a mask, whatever the request.
func keeping(t *testing.T, mask uint64, needs string) []filter.Options {
	t.Helper()
	sized := func(b ...byte) []byte { return append([]byte{byte(len(b))}, b...) }
	exports := append(sized([]byte("memory")...), 2, 0)
	for i, name := range strings.Fields("edgecache_abi_v1 ec_abi ec_init ec_arena ec_filter") {
		exports = append(append(exports, sized([]byte(name)...)...), 0, byte(i))
	}
	var code []byte
	verdict := []byte{0x42, 0x81, 0x80, 0x80, 0x80, 0x80 | byte(mask<<4), 0} // i64.const mask<<32 | MASK32
	for _, body := range [][]byte{nil, {0x41, 0x80, 0x80, 4}, {0x41, 0}, {0x41, 0x80, 8}, verdict} {
		code = append(code, sized(slices.Concat([]byte{0}, body, []byte{0x0b})...)...)
	}
	section := func(id, count byte, items []byte) []byte {
		return append([]byte{id}, sized(append([]byte{count}, items...)...)...)
	}
	module := slices.Concat([]byte("\x00asm\x01\x00\x00\x00"), section(1, 4, []byte("\x60\x00\x00\x60\x00\x01\x7f\x60\x01\x7f\x01\x7f\x60\x01\x7f\x01\x7e")),
		section(3, 5, []byte{0, 1, 1, 2, 3}), section(5, 1, []byte{0, 2}), section(7, 6, exports), section(10, 5, code))
	list := hostile("")
	list[0].Plugin, list[0].Manifest, list[0].MinKeep = filepath.Join(t.TempDir(), "lane.wasm"), "", 0
	testkit.WriteFile(t, list[0].Plugin, string(guest.WithManifest(module, []byte("{name: lane, kind: filter, abi: '1.0', may: [drop], needs: {"+needs+"}}"))))
	return list
}
