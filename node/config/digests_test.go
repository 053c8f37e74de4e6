package config

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/testkit"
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

func TestEveryKeyShapesRecordsUnlessItIsListed(t *testing.T) {
	unused := slices.Clone(notInShape)
	for typ, kind := range registryTypes() {
		r := defaultRegistry(typ, kind, "")
		eachKey("", r.fields(), func(key string, v reflect.Value) {
			names := func(listed string) bool { return listed == key || listed == typ+":"+key }
			unused = slices.DeleteFunc(unused, names)
			before := r.Shape()
			testkit.Alter(v)
			r.Type = typ
			if changed, listed := r.Shape() != before, slices.ContainsFunc(notInShape, names); changed == listed {
				t.Errorf("%s, %s: listed: %t, changes the shape: %t", typ, key, listed, changed)
			}
		})
	}
	if len(unused) > 0 {
		t.Errorf("no type has the keys %q", unused)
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
			regs = append(regs, r.CacheOptions())
		}
		if InheritShapes(cfg, regs); regs[0].Private != want {
			t.Errorf("from: %s: private is %t", from, !want)
		}
	}
}

func TestShapesAreThoseOfTheRelease(t *testing.T) {
	const plain, withFallback = "cd09e941e35d1a04694a6743cc59ed4a", "0b607308a02b447a512d2d53e0ab85ae"
	for keys, want := range map[string][2]string{"ttl: 1m": {plain, plain}, "fallback_ttl: 20s": {plain, withFallback}} {
		cfg, _ := parse(t, "registries: [{name: r, type: consul, "+keys+"}]", nil, nil)
		if r := &cfg.Registries[0]; r.Shape() != want[0] || r.FormerShape() != want[1] {
			t.Errorf("%s: the shape is %s, and was %s; want %q", keys, r.Shape(), r.FormerShape(), want)
		}
	}
}

func TestEveryKeyOfEveryTypeCountsAmongItsSettings(t *testing.T) {
	check := func(typ string, fields []strictyaml.Field) {
		eachKey("", fields, func(key string, v reflect.Value) {
			before := settingsOf(fields)
			if testkit.Alter(v); settingsOf(fields) == before {
				t.Errorf("%s: a reload would overlook a change of %s", typ, key)
			}
		})
	}
	for typ, kind := range registryTypes() {
		r := defaultRegistry(typ, kind, "")
		r.RefreshAhead = nil // A mirror's default is what alter would set.
		check(typ, r.fields())
	}
	for typ, kind := range feedTypes() {
		f := defaultFeed(typ)
		f.Options = kind.options()
		check(typ, f.fields())
	}
}
