package confine_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/confine"
	"github.com/edgecache/edgecache/registry"
)

func TestASelectorCoversOnlyWhatTheRulesAllow(t *testing.T) {
	type list = []registry.Selector
	kinds := map[string]registry.Kind{"consul": registry.KindService, "files": registry.KindService, "api": registry.KindResponse}
	node := confine.Registries{Names: []string{"consul", "files", "api"}, KindOf: func(name string) registry.Kind { return kinds[name] }}
	key := func(in, name string) registry.Selector {
		return registry.Selector{Key: registry.Key{Registry: in, Name: name}}
	}
	prefix := func(in, p string) registry.Selector {
		return registry.Selector{Key: registry.Key{Registry: in}, Prefix: p}
	}
	tag := func(in string) registry.Selector { return registry.Selector{Key: registry.Key{Registry: in}, Tag: "t"} }
	all := registry.Selector{All: true}
	for _, c := range []struct {
		rules string
		asked registry.Selector
		want  list // nil: it is refused
	}{
		{"", all, list{all}},
		{"*", all, list{key("consul", ""), key("files", "")}},
		{"consul/a/* consul/db files", all, list{prefix("consul", "a/"), key("consul", "db"), key("files", "")}},
		{"consul/a/*", key("", "a/web"), list{key("consul", "a/web")}},
		{"consul/a/*", key("", "b/web"), nil},
		{"consul/a/*", key("files", "a/web"), nil},
		{"consul/a/*", prefix("", "a/w"), list{prefix("consul", "a/w")}},
		{"consul/a/*", prefix("consul", "a"), list{prefix("consul", "a/")}},
		{"consul/a/*", prefix("consul", "b"), nil},
		{"consul/db", prefix("consul", "db-"), nil},
		{"consul/*-dev files", all, nil},
		{"consul/*-dev", key("consul", "web-dev"), list{key("consul", "web-dev")}},
		{"consul/a/* consul", tag(""), list{tag("consul")}},
		{"consul/a/* files", tag(""), nil},
		{"*", prefix("api", "a#"), nil},
		{"api", tag("api"), list{tag("api")}},
		{"api/a/*", tag("api"), nil},
		{"api/a/*", key("api", ""), nil},
		{"api/a/*", prefix("api", "%61/x"), list{prefix("api", "%61/x")}},
		{"api/a", prefix("api", "a?q=1#"), list{prefix("api", "a?q=1#")}},
		{"api/a", prefix("api", "a"), nil},
		{"api/bü/*", prefix("api", "b%C3%BC/x#"), list{prefix("api", "b%C3%BC/x#")}},
		{"api/*.json", prefix("api", "secret?.json#"), nil},
	} {
		may, err := registry.ParseReads(strings.Fields(c.rules))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := node.Selectors(list{c.asked}, may); !slices.Equal(got, c.want) || (err != nil) != (c.want == nil) {
			t.Errorf("%+v under %q: %+v, %v; want %+v", c.asked, c.rules, got, err, c.want)
		}
	}
}
