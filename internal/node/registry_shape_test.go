package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/strictyaml"
)

// eachKey calls visit for each key of an entry, including those in sections.
func eachKey(prefix string, fields []strictyaml.Field, visit func(key string, v reflect.Value)) {
	for _, f := range fields {
		if f.Value.Kind() == reflect.Struct && !strictyaml.IsScalar(f.Value.Type()) {
			eachKey(prefix+f.Key+".", strictyaml.Fields(f.Value), visit)
		} else {
			visit(prefix+f.Key, f.Value)
		}
	}
}

// alter gives v another value.
func alter(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(v.String() + "x")
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Interface:
		v.Set(reflect.ValueOf("x"))
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				alter(v.Field(i))
			}
		}
	case reflect.Slice, reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem()
		if alter(element); v.Kind() == reflect.Slice {
			v.Set(reflect.Append(v, element))
			return
		}
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x").Convert(v.Type().Key()), element)
	default:
		v.Set(reflect.ValueOf(77).Convert(v.Type()))
	}
}

func TestEveryKeyShapesRecordsUnlessItIsListed(t *testing.T) {
	unused := slices.Clone(notInShape)
	for typ, kind := range registryTypes() {
		r := defaultRegistry(typ, kind, "")
		eachKey("", r.fields(), func(key string, v reflect.Value) {
			names := func(listed string) bool { return listed == key || listed == typ+":"+key }
			unused = slices.DeleteFunc(unused, names)
			before := r.shape()
			alter(v)
			r.Type = typ
			if changed, listed := r.shape() != before, slices.ContainsFunc(notInShape, names); changed == listed {
				t.Errorf("%s, %s: listed: %t, changes the shape: %t", typ, key, listed, changed)
			}
		})
	}
	if len(unused) > 0 {
		t.Errorf("no type has the keys %q", unused)
	}
}

// compared returns what nodes compare of the last one of these registries, on a
// machine with the given name.
func compared(t *testing.T, machine, registries string) string {
	t.Helper()
	cfg, _, err := Source{File: "edgecache.yaml"}.Parse(fmt.Appendf(nil, "registries: [%s]", registries))
	if err != nil {
		t.Fatal(err)
	}
	host, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	var regs []cache.Registry
	for i := range cfg.Registries {
		r := &cfg.Registries[i]
		src, err := registryTypes()[r.Type].open(r, parts{log: slog.New(slog.DiscardHandler), plugins: host})
		if err != nil {
			t.Fatal(err)
		}
		defer src.Close()
		reg := r.registry()
		reg.Identity, reg.Scope = src.Identity(), scopeOf(r, src, cfg.Cache.Policy, func(string) string { return machine })
		regs = append(regs, reg)
	}
	inheritShapes(cfg, regs)
	last := regs[len(regs)-1]
	return outbound.Identity(last.Identity, last.Shape, last.Scope)
}

func TestNodesShareRecordsOnlyIfTheyWouldGetTheSame(t *testing.T) {
	dir := t.TempDir()
	module, err := os.ReadFile("../../plugins/testdata/adapter/echo.wasm")
	manifest, manifestErr := os.ReadFile("../../plugins/testdata/adapter/echo.yaml")
	if err != nil || manifestErr != nil {
		t.Fatal(err, manifestErr)
	}
	for name, content := range map[string][]byte{"a.wasm": module, "b.wasm": module, "a.yaml": manifest, "b.yaml": manifest, "token": []byte("t\n"), "a.key": []byte("k")} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const oauth2 = `type: httpjson, address: "https://127.0.0.1:1", list: /, auth: {oauth2: {token_url: "https://127.0.0.1:2", client_id: `
	const from = `type: mcp, address: "https://127.0.0.1:%d"}, {name: t, type: tools, from: r`
	for _, c := range []struct {
		one, other string
		share      bool
	}{
		{`type: consul`, `type: consul, address: "http://127.0.0.1:8500", timeout: 9s, rate: 1, ttl: 1s, blocking: 5`, true},
		{`type: consul, token: t`, `type: consul, token_file: DIR/token`, true},
		{`type: wasm, plugin: DIR/a.wasm, allow: "https://127.0.0.1:1"`, `type: wasm, plugin: DIR/b.wasm, pool: 2, allow: "https://127.0.0.1:1"`, true},
		{oauth2 + `a, client_secret_file: DIR/token}}`, oauth2 + `a, client_secret_file: DIR/a.key, client_auth: form}}`, true},
		{oauth2 + `a, client_secret_file: DIR/token}}`, oauth2 + `b, client_secret_file: DIR/token}}`, false},
		{`type: consul`, `type: consul, consistency: consistent`, false},
		{`type: redis`, `type: redis, expired: 1s`, false},
		{`type: file, path: DIR/a.yaml`, `type: file, path: DIR/a.yaml, service: web`, false},
		{`type: kubernetes, address: "https://127.0.0.1:1", token: a`, `type: kubernetes, address: "https://127.0.0.1:1", token: b`, false},
		{`type: etcd, layout: kratos, address: "127.0.0.1:1"`, `type: etcd, layout: kratos, address: "127.0.0.1:2"`, false},
		{fmt.Sprintf(from, 1), fmt.Sprintf(from, 2), false},
	} {
		of := func(keys string) string {
			return compared(t, "", "{name: r, "+strings.ReplaceAll(keys, "DIR", dir)+"}")
		}
		if share := of(c.one) == of(c.other); share != c.share {
			t.Errorf("{%s} and {%s} share records: %t", c.one, c.other, share)
		}
	}
}

func TestToolsOfServersFromAFileAreEachNodesOwn(t *testing.T) {
	const servers = `{name: file, type: file, kind: mcp, path: x.json}, {name: far, type: mcp, address: "https://127.0.0.1:1"}, {name: both, type: merge, kind: mcp, of: [far, file]}`
	for from, want := range map[string]bool{"file": true, "both": true, "far": false} {
		cfg, _, err := Source{File: "edgecache.yaml"}.Parse(fmt.Appendf(nil, "registries: [{name: t, type: tools, from: %s}, %s]", from, servers))
		if err != nil {
			t.Fatal(err)
		}
		var regs []cache.Registry
		for _, r := range cfg.Registries {
			regs = append(regs, r.registry())
		}
		if inheritShapes(cfg, regs); regs[0].Private != want {
			t.Errorf("from: %s: private is %t", from, !want)
		}
	}
}

func TestShapesAreThoseOfTheRelease(t *testing.T) {
	const plain, withFallback = "cd09e941e35d1a04694a6743cc59ed4a", "0b607308a02b447a512d2d53e0ab85ae"
	for keys, want := range map[string][2]string{"ttl: 1m": {plain, plain}, "fallback_ttl: 20s": {plain, withFallback}} {
		cfg, _ := parse(t, "registries: [{name: r, type: consul, "+keys+"}]", nil, nil)
		if r := &cfg.Registries[0]; r.shape() != want[0] || r.formerShape() != want[1] {
			t.Errorf("%s: the shape is %s, and was %s; want %q", keys, r.shape(), r.formerShape(), want)
		}
	}
}
