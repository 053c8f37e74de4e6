package guest_test

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func builtinFilter(name string) filter.Options {
	o := filter.Defaults()
	o.Name, o.Plugin = "mine", "builtin:"+name
	return o
}

func TestABuiltInFilterRunsWithoutFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	o := builtinFilter("zone-affinity")
	o.Config = map[string]any{"strict": true}
	h, err := plugins.NewHost([]filter.Options{o}, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	sel := registry.Selection{All: true}
	if err := h.Filters()[0].Filter.Filter(&filter.Case{Zone: "b"}, inZones(6), &sel); err != nil || len(sel.Picks) != 2 {
		t.Errorf("%+v, %v, want the two instances of zone b", sel, err)
	}
	if err := h.Reload("mine"); err != nil {
		t.Error(err)
	}
	if s := h.Status()[0]; s.Plugin != "builtin:zone-affinity 1.0.0" || s.Generation != 1 {
		t.Errorf("after a reload: %+v, want the first generation, under its built-in name", s)
	}
}

func TestWhatABuiltInFilterNeeds(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(nil)
	signature := guest.Options{Require: "signature", Trust: []string{guest.PublicText(key)}}
	file := zoneFilter(nil)
	m, err := guest.Load(file.Plugin, file.Manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		what, name, pin, manifest string
		host                      guest.Options
		want                      string // "": it runs
	}{
		{what: "no signature", name: "zone-affinity", host: signature},
		{what: "no digest", name: "zone-affinity", host: guest.Options{Require: "digest"}},
		{what: "the hash of its file", name: "zone-affinity", pin: m.SHA256},
		{what: "another hash", name: "zone-affinity", pin: strings.Repeat("0", 64), want: "builtin:zone-affinity: its sha256 is " + m.SHA256},
		{what: "its grants", name: "tenant", want: "asks for may: deny, which the configuration does not grant"},
		{what: "the grants of another manifest", name: "zone-affinity", manifest: "../testdata/hostile/hostile.yaml", want: "asks for may: deny"},
		{what: "an unsigned manifest", name: "zone-affinity", manifest: file.Manifest, host: signature, want: "nobody has signed the manifest"},
		{what: "a known name", name: "zone", want: `plugin: no built-in filter "zone" (did you mean zone-affinity?)`},
		{what: "to be a filter", name: "eureka", want: `plugin: "eureka" is a built-in adapter; the built-in filters are`},
	} {
		o := builtinFilter(c.name)
		o.SHA256, o.Manifest = c.pin, c.manifest
		h, err := plugins.NewHost([]filter.Options{o}, plugins.HostOptions{Options: c.host})
		if err == nil {
			h.Close()
		}
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.what, err, c.want)
		}
	}
	if _, err := guest.Sign("builtin:tenant", "", key); err == nil || !strings.Contains(err.Error(), "runs without a signature") {
		t.Errorf("Sign = %v", err)
	}
}

// A registry keeps its entries when its configuration changes from the module's
// file to the built-in name.
func TestABuiltInAdapterIsLikeItsFile(t *testing.T) {
	h, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Config = "etcd", "builtin:tenant", map[string]any{"url": "http://127.0.0.1:1"}
	if _, err := h.OpenAdapter(o); err == nil || !strings.Contains(err.Error(), `"tenant" is a built-in filter; the built-in adapters are`) {
		t.Errorf("a filter as an adapter: %v", err)
	}
	o.Plugin = "builtin:skydns-etcd"
	if _, err := h.OpenAdapter(o); err == nil || !strings.Contains(err.Error(), "does not grant") {
		t.Errorf("without allow: %v", err)
	}
	o.Allow = registry.Strings{"http://127.0.0.1:1"}
	built, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	defer built.Close()
	o.Plugin, o.Manifest = "../../wasm-examples/skydns-etcd/c/skydns-etcd.wasm", "../../wasm-examples/skydns-etcd/skydns-etcd.yaml"
	file, err := h.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if built.Identity() != file.Identity() {
		t.Errorf("the identities %s and %s differ", built.Identity(), file.Identity())
	}
}

// The module that an older program had built in is among those that ran last. It
// goes on if the configuration pins it, wherever the node is started.
func TestAPinOutlastsTheProgramThatHadItsModule(t *testing.T) {
	older, err := filepath.Abs("../../wasm-examples/zone-affinity/rust/zone.wasm")
	if err != nil {
		t.Fatal(err)
	}
	m, err := guest.Load(older, zoneFilter(nil).Manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	o, with := builtinFilter("zone-affinity"), plugins.HostOptions{Dir: filepath.Join(t.TempDir(), "cache")}
	status := func() registry.PluginStatus {
		t.Helper()
		h, err := plugins.NewHost([]filter.Options{o}, with)
		if err != nil {
			t.Fatal(err)
		}
		defer h.Close()
		return h.Status()[0]
	}
	status()
	put(t, map[string]string{paths(t, with.Dir+"-last/*/module.wasm")[0]: older})
	t.Chdir(os.TempDir())
	o.SHA256 = m.SHA256
	if s := status(); s.SHA256 != m.SHA256 || !strings.Contains(s.Problem(), "an older module runs: builtin:zone-affinity: its sha256 is") {
		t.Errorf("pinned: %+v", s)
	}
	o.SHA256 = ""
	if s := status(); s.SHA256 == m.SHA256 || s.Problem() != "" {
		t.Errorf("not pinned: %+v, want the program's module", s)
	}
}
