package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// hosted opens the built-in module as a node does.
func hosted(t *testing.T, base string) *adapter.Adapter {
	t.Helper()
	host, err := plugins.NewHost(nil, plugins.HostOptions{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(host.Close)
	o := adapter.Defaults()
	o.Name, o.Plugin = "eureka", "builtin:eureka"
	o.Config, o.Allow, o.Poll, o.Pool, o.Timeout = map[string]any{"url": base}, registry.Strings{base[:len(base)-len("/eureka")]}, 100*time.Millisecond, 1, time.Minute
	a, err := host.OpenAdapter(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() }) // which always is nil
	return a
}

// TestARealServerFollowedByAHost runs the module in a host: a node's look-ups, its
// list and its watch.
func TestARealServerFollowedByAHost(t *testing.T) {
	// A change during a poll can leave the old answer in the server's cache, by default for three minutes.
	server := realServer(t, "--eureka.server.response-cache-auto-expiration-in-seconds=1")
	base := server.URL
	register(t, server, "WEB", "web-1", "10.0.0.1")
	register(t, server, "WEB", "web-2", "10.0.0.2")
	register(t, server, "DB", "db-1", "10.0.0.3")
	a := hosted(t, base)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	watching, stop := context.WithCancel(ctx)
	next, ended := watched(watching, t, a)
	next("db db-1=passing", "web web-1=passing web-2=passing", "synced")
	does(t, server, "PUT", "/apps/WEB/web-2/status?value=OUT_OF_SERVICE")
	next("web web-1=passing web-2=maintenance")
	does(t, server, "DELETE", "/apps/DB/db-1")
	next("db is gone")
	stop()
	<-ended

	record, err := a.Lookup(ctx, "Web", nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := toldBy(registry.Event{Name: record.Key.Name, Record: record}); got != "Web web-1=passing web-2=maintenance" {
		t.Errorf("the look-up found %s", got)
	}
	if _, err := a.Lookup(ctx, "Web", record); !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("what is held ended in %v", err)
	}
	if _, err := a.Lookup(ctx, "db", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("db, which is gone: %v", err)
	}
	if names, err := a.List(ctx); err != nil || fmt.Sprint(names) != "[web]" {
		t.Errorf("the list is %q, %v", names, err)
	}
}

// watched watches an adapter; next expects events.
func watched(ctx context.Context, t *testing.T, a *adapter.Adapter) (next func(want ...string), ended chan error) {
	events, ended := make(chan string, 1000), make(chan error, 1)
	go func() {
		ended <- a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
			if e.Kind != registry.EventAlive {
				events <- toldBy(e)
			}
		})
	}()
	return func(want ...string) {
		t.Helper()
		for _, want := range want {
			select {
			case got := <-events:
				if got != want {
					t.Errorf("the watch told %s, want %s", got, want)
				}
			case err := <-ended:
				ended <- err
				t.Fatalf("the watch ended before it told %s: %v", want, err)
			}
		}
	}, ended
}

func toldBy(e registry.Event) string {
	switch {
	case e.Kind == registry.EventSynced:
		return "synced"
	case e.Kind == registry.EventDelete:
		return e.Name + " is gone"
	}
	text := e.Name
	for i := range e.Record.Instances {
		in := &e.Record.Instances[i]
		text += fmt.Sprintf(" %s=%s", in.ID, in.Health)
	}
	return text
}

// accepted fails the test if a node could not read a record.
func accepted(t *testing.T, text string) {
	t.Helper()
	if _, err := registry.ParseRecord([]byte(text)); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add([]byte(all(1, "UP_1_", app("WEB", one("a", "UP")))))
	f.Add([]byte(`{"application":` + app("WEB", one("a", "UP", `"metadata":{"a":[1]}`)) + `}`))
	f.Add([]byte(`{"application":` + app("WEB", full) + `}`))
	f.Fuzz(func(t *testing.T, answer []byte) {
		if err := edgecache.Start(url); err != nil {
			t.Fatal(err)
		}
		edgecache.Exchanges(at("/apps/WEB", string(answer)), at("/apps", string(answer)), at("/apps/delta", string(answer)))
		if r := edgecache.Lookup("web", ""); r.NotFound || r.Code == 0 && !json.Valid([]byte(r.Record)) {
			t.Errorf("%q is %+v", answer, r)
		} else if r.Code == 0 {
			accepted(t, r.Record)
		}
		cursor := edgecache.Follow("").Cursor
		for _, e := range edgecache.Follow(cursor).Emits {
			if e.Op == "upsert" {
				accepted(t, e.Record)
			}
		}
	})
}
