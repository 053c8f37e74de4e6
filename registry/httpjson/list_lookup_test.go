package httpjson_test

import (
	"context"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/httpjson"
)

func TestOnlyTheNodesOwnLookupsUseARecentListAgain(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	slow := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		io.WriteString(w, `[{"name": "web", "instances": []}]`)
	}))
	source := open(t, httpjson.Options{Address: registry.Strings{slow.URL}, List: "/list"})
	metered := func(ctx context.Context) context.Context {
		ctx, _ = registry.MeterAge(ctx)
		return ctx
	}
	const lookups = 10
	for _, c := range []struct {
		what, name string
		ctx        func(context.Context) context.Context
	}{
		{"a client", "web", func(ctx context.Context) context.Context {
			return watch.WithUse(metered(ctx), func() bool { return true })
		}},
		{"the latest state", "web", func(ctx context.Context) context.Context { return registry.ReadThrough(metered(ctx)) }},
		{"the same name again", "web", metered},
		{"an absence", "db", metered},
		{"a caller who sees no age", "web", func(ctx context.Context) context.Context { return ctx }},
	} {
		calls.Store(0)
		for range lookups {
			_, _ = source.Lookup(c.ctx(t.Context()), c.name, nil) // only the calls count
		}
		if n := calls.Load(); n != lookups {
			t.Errorf("%s: %d calls for %d lookups", c.what, n, lookups)
		}
	}
	testkit.Until(t, "a lookup without a call, as old as the list", func() bool {
		_, _ = source.List(t.Context()) // a failure shows in the calls
		before, asked := calls.Load(), time.Now()
		ctx, meter := registry.MeterAge(t.Context())
		_, err := source.Lookup(ctx, "web", nil)
		at := meter.Read().Asked
		return err == nil && calls.Load() == before && !at.IsZero() && at.Before(asked)
	})
}
