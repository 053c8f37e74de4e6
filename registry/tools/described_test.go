package tools_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/registry/tools"
)

// fromNacos returns the record of a server with a toolSpec.
func fromNacos(name, toolSpec string, remotes ...registry.Instance) *registry.Record {
	return &registry.Record{Key: registry.Key{Name: name}, Instances: remotes, Wishes: registry.NoWishes, MediaType: "application/json",
		Document: fmt.Appendf(nil, `{"_meta":{"io.github.edgecache/nacos":{"protocol":"stdio","toolSpec":%s}}}`, toolSpec)}
}

func TestDescribedToolsComeWithoutAskingTheServer(t *testing.T) {
	t.Parallel()
	url := serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"asked"}]}`}))
	servers := registrytest.NewFake("mcp")
	servers.PutRecord(fromNacos("local", `{"tools":[{"name":"a"},{"name":"off"},{},null],"toolsMeta":{"a":{},"off":{"enabled":false}}}`))
	servers.PutRecord(fromNacos("remote", `{"tools":[{"name":"b"}]}`, remote("streamable-http", url)))
	servers.PutRecord(fromNacos("all-off", `{"tools":[{"name":"b"}],"toolsMeta":{"b":{"enabled":false}}}`, remote("streamable-http", url)))
	servers.PutRecord(fromNacos("undescribed", `{"tools":[]}`, remote("streamable-http", url)))
	servers.PutRecord(fromNacos("replaced", `{"tools":[{"name":"b"}]}`))
	c := node(t, servers, func(o *tools.Options) { local(url)(o); o.Servers = []tools.Server{{Name: "replaced", URL: url}} })
	for name, want := range map[string]string{"local": "a", "remote": "b", "all-off": "", "undescribed": "asked", "replaced": "asked"} {
		holds(t, c, name, want)
	}
}

func TestAChangeOfDescribedToolsIsReported(t *testing.T) {
	t.Parallel()
	servers := registrytest.NewFake("mcp")
	servers.PutRecord(fromNacos("w", `{"tools":[{"name":"a"}]}`))
	c := node(t, servers, nil)
	holds(t, c, "w", "a")
	source := open(t, func(o *tools.Options) { o.From, o.Engine = "mcp", func() registry.Engine { return c } })
	var heard []string
	ctx, stop := context.WithTimeout(t.Context(), testkit.Patience)
	defer stop()
	_ = source.Watch(ctx, registry.Revision{}, []string{"w"}, func(e registry.Event) {
		if heard = append(heard, names(read(t, e.Record))); heard[len(heard)-1] == "b" {
			stop()
		}
		servers.PutRecord(fromNacos("w", `{"tools":[{"name":"b"}]}`))
	})
	if got := slices.Compact(heard); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the watch reports %q", got)
	}
	holds(t, c, "w", "b")

	rec, err := source.Lookup(t.Context(), "w", nil)
	if err == nil {
		_, err = source.Lookup(t.Context(), "w", rec)
	}
	if !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("unchanged tools give %v", err)
	}
}
