package mcp_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// start returns a registry in memory with some servers, which ends with the
// test.
func start(t testing.TB, names ...string) *mcptest.Server {
	t.Helper()
	s := &mcptest.Server{}
	for _, name := range names {
		s.Put(mcptest.Entry{Name: name, Version: "1.0.0"})
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return s
}

// open returns a source for a registry at url, which ends with the test. It asks
// for changes all the time, unless change says otherwise.
func open(t testing.TB, url, directory string, change func(*mcp.Options)) *mcp.Source {
	t.Helper()
	o := mcp.Options{Name: "reg", Address: registry.Strings{url}, Directory: directory, Interval: 20 * time.Millisecond}
	if change != nil {
		change(&o)
	}
	source, err := mcp.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := source.Close(); err != nil {
			t.Error(err)
		}
	})
	return source
}

// A follower watches a source as the engine does.
type follower struct {
	stop func() // ends the watch, and waits for that

	mu      sync.Mutex // protects the fields below
	records map[string]*registry.Record
	synced  int
	err     error // the last that the watch reported
}

func follow(t testing.TB, s *mcp.Source) *follower {
	ctx, cancel := context.WithCancel(context.Background())
	f := &follower{records: map[string]*registry.Record{}}
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			err := s.Watch(ctx, registry.Revision{}, nil, f.see)
			f.mu.Lock()
			f.err = err
			f.mu.Unlock()
		}
	})
	f.stop = sync.OnceFunc(func() { cancel(); wg.Wait() })
	t.Cleanup(f.stop)
	return f
}

func (f *follower) see(e registry.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch e.Kind {
	case registry.EventUpsert:
		f.records[e.Name] = e.Record
	case registry.EventDelete:
		delete(f.records, e.Name)
	case registry.EventSynced:
		f.synced++
	case registry.EventUnreadable:
		f.err = e.Err
	}
}

func (f *follower) record(name string) *registry.Record {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.records[name]
}

func (f *follower) untilSynced(t testing.TB) {
	t.Helper()
	testkit.Eventually(t, "the watch is in step", func() error {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.synced > 0 {
			return nil
		}
		return fmt.Errorf("not yet; the last error: %v", f.err)
	})
}

// aged looks up a name as the engine does, and returns the age of the answer.
func aged(s *mcp.Source, name string) (*registry.Record, time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	ctx, age := registry.Aging(ctx)
	rec, err := s.Lookup(ctx, name, nil)
	return rec, age(), err
}
