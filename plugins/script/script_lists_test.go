package script_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

const (
	bulkNames = 20

	getAll   = `const get = async (path, o) => (await fetch(config.url + path, o)).json(); const all = async () => `
	byLookup = "\nexport const lookup = async (name) => (await all()).filter((s) => s.name === name.toLowerCase()).map((s) => ({...s, name}))[0] ?? null;"
	byList   = "\nexport const list = async () => (await all()).map((s) => s.name);"
	byPoll   = "\nexport const poll = all;"
)

// A bulk is a registry that gives all its services at once. Their ID is the number of the download.
type bulk struct {
	downloads, tokens, replays atomic.Int32
	used                       sync.Map
}

func (b *bulk) serve(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/token":
		fmt.Fprint(w, b.tokens.Add(1))
		return
	case "/export":
		http.Redirect(w, r, fmt.Sprint("/all?token=", b.tokens.Add(1)), http.StatusFound)
		return
	case "/page/1":
		fmt.Fprint(w, "[]")
		return
	case "/private":
		w.Header().Set("Cache-Control", "no-store")
	}
	if token := r.FormValue("token"); token != "" {
		if _, again := b.used.Swap(token, true); again {
			b.replays.Add(1)
		}
	}
	n, items := b.downloads.Add(1), make([]string, bulkNames)
	for i := range items {
		items[i] = fmt.Sprintf(`{"name": "s%d", "instances": [{"id": "%d", "address": "10.0.0.1"}]}`, i, n)
	}
	fmt.Fprintf(w, "[%s]", strings.Join(items, ","))
}

// ask looks up a name as the engine does. An answer from an earlier download must have an age.
func (b *bulk) ask(t *testing.T, ctx context.Context, a *adapter.Adapter, name string) (spared bool, err error) {
	t.Helper()
	ctx, meter := registry.MeterAge(ctx)
	ctx, said := registry.Sparing(ctx)
	before, began := b.downloads.Load(), time.Now()
	_, err = a.Lookup(ctx, name, nil)
	asked, downloaded := meter.Read().Asked, b.downloads.Load() > before
	if aged := !asked.IsZero() && asked.Before(began); !downloaded && !aged || downloaded && said() {
		t.Errorf("%s: downloaded %t, aged %t, spared %t", name, downloaded, aged, said())
	}
	return said(), err
}

// sweep looks up all names, and returns how many downloads that took.
func (b *bulk) sweep(t *testing.T, a *adapter.Adapter) (downloads, spared int) {
	t.Helper()
	before := b.downloads.Load()
	if a.Can().List {
		if names, err := a.List(t.Context()); len(names) != bulkNames {
			t.Fatal(names, err)
		}
	}
	for i := range bulkNames {
		if free, err := b.ask(t, t.Context(), a, "s"+strconv.Itoa(i)); err != nil {
			t.Fatal(err)
		} else if free {
			spared++
		}
	}
	return int(b.downloads.Load() - before), spared
}

func TestOneDownloadAnswersForAllNames(t *testing.T) {
	for what, code := range map[string]string{
		"list":     `get("/all");` + byLookup + byList,
		"no list":  `get("/all");` + byLookup,
		"pages":    `[...await get("/page/1"), ...await get("/page/2")];` + byLookup + byList,
		"redirect": `get("/export");` + byLookup + byList,
		"query":    `get("/all", {method: "POST", body: "{all}"});` + byLookup,
	} {
		t.Run(what, func(t *testing.T) {
			var b bulk
			a := runAdapter(t, getAll+code, b.serve)
			testkit.Until(t, "a sweep with one download", func() bool { // a stall may cost another
				downloads, spared := b.sweep(t, a)
				return downloads == 1 && spared > 0
			})
			client := watch.WithUse(t.Context(), func() bool { return true })
			for _, c := range []struct {
				name string
				ctx  context.Context
			}{{"s1", client}, {"s1", t.Context()}, {"s2", registry.ReadThrough(t.Context())}, {"absent", t.Context()}} {
				before := b.downloads.Load()
				if _, err := b.ask(t, c.ctx, a, c.name); b.downloads.Load() == before || (err != nil) != (c.name == "absent") {
					t.Errorf("%s needs a new download: %v", c.name, err)
				}
			}
		})
	}
}

func TestTokensAndResponsesWithNoStoreAreNotShared(t *testing.T) {
	for _, code := range []string{`get("/private");`, `get("/all?token=" + await get("/token"));`} {
		var b bulk
		if downloads, _ := b.sweep(t, runAdapter(t, getAll+code+byLookup+byList, b.serve)); downloads != 1+bulkNames || b.replays.Load() > 0 {
			t.Errorf("%s: %d downloads, %d tokens used twice", code, downloads, b.replays.Load())
		}
	}
}

func TestACurrentPollGivesTheListAndTheAbsences(t *testing.T) {
	for _, code := range []string{byPoll, byPoll + byLookup} {
		var b bulk
		a := runAdapter(t, getAll+`get("/all");`+code, b.serve)
		b.sweep(t, a)
		testkit.Until(t, "answers without a download", func() (free bool) { // after a stall, the poll is overdue
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			_ = a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
				if e.Kind != registry.EventSynced {
					return
				}
				defer stop()
				before := b.downloads.Load()
				metered, _ := registry.MeterAge(ctx)
				names, _ := a.List(metered)
				_, absent := b.ask(t, ctx, a, "absent")
				_, present := b.ask(t, ctx, a, "s1")
				free = b.downloads.Load() == before && len(names) == bulkNames && present == nil && errors.Is(absent, registry.ErrNotFound)
				if spared, _ := b.ask(t, registry.ReadThrough(ctx), a, "s1"); spared {
					t.Error("the poll has outlived an invalidation")
				}
				if _, err := b.ask(t, ctx, a, "S1"); code != byPoll && err != nil {
					t.Errorf("a name that the lookup folds: %v", err)
				}
			})
			return free
		})
		// Without a lookup, the last poll answers until the next one is due, and ask checks that it has its age.
		if spared, _ := b.ask(t, t.Context(), a, "absent"); spared && code != byPoll {
			t.Error("a watch that has ended proves an absence")
		}
	}
}
