package config

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestASelectorIsUnmatchedUntilTheRegistryReturnsSomethingForIt(t *testing.T) {
	withInstances := func(ids ...string) *registry.Record {
		rec := &registry.Record{}
		for _, id := range ids {
			rec.Instances = append(rec.Instances, registry.Instance{ID: id})
		}
		return rec
	}
	known := func(in, name string, rec *registry.Record) KnownName {
		return KnownName{Key: registry.Key{Registry: in, Name: name}, Record: rec}
	}
	const consul = "type: consul, tags: [a, b], node_meta: {rack: one}, namespace: n, partition: p"
	for _, row := range []struct {
		options       string
		answer        KnownName
		before, after string
	}{
		{consul, known("r", "web", withInstances()), "namespace=n partition=p node_meta=rack: one tags=a, b", "tags=a, b"},
		{"type: consul, tags: [a]", known("r", "web", withInstances("1")), "tags=a", ""},
		{"type: consul, kv: [a/]", known("r.kv", "a/...", &registry.Record{Document: []byte("[]")}), "kv=a/", "kv=a/"},
		{"type: consul, kv: [a/, b/]", known("r.kv", "a/...", &registry.Record{Document: []byte(`[{"Key":"a/1","ModifyIndex":1}]`)}), "kv=a/ kv=b/", "kv=b/"},
		{"type: etcd, layout: kratos", known("r", "web", nil), "layout=kratos", ""},
		{"type: etcd, layout: grpc, prefix: shop", known("other", "web", nil), "prefix=shop", "prefix=shop"},
		{"type: kubernetes, address: 'http://127.0.0.1:1', namespaces: [a, ab], selector: x=y", known("r", "ab/web", nil), "namespaces=a namespaces=ab selector=x=y", "namespaces=a"},
		{"type: nacos", known("r", "web", nil), "", ""},
		{"type: nacos, namespace: n, group: G, clusters: [DEFAULT, east, west]", known("r", "web", withInstances("a:1", "b:1@east")),
			"namespace=n group=G clusters=DEFAULT clusters=east clusters=west", "clusters=west"},
		{"type: redis, prefix: ['u:a', 'u:b'], ask: 'u:{name}'", known("r", "a1", nil), "ask=u:{name} prefix=u:a prefix=u:b", "prefix=u:b"},
	} {
		cfg, _ := parse(t, "registries: [{name: r, "+row.options+"}]", nil, nil)
		patterns := cfg.NamePatterns()
		expect := func(want string) {
			var got []string
			for _, u := range patterns.Unmatched() {
				got = append(got, strings.TrimPrefix(u.Key, "registries.r.")+"="+u.Value)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s: unmatched are %q, want %s", row.options, got, want)
			}
		}
		patterns.Try(known("r", "", nil))
		expect(row.before)
		patterns.Try(row.answer)
		expect(row.after)
	}
}
