package nacos_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

// deadline is how long a test waits for anything.
const deadline = time.Minute

func open(t testing.TB, o nacos.Options) *nacos.Source {
	t.Helper()
	s, err := nacos.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func lookup(t testing.TB, s registry.Source, name string) (*registry.Record, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	return s.Lookup(ctx, name, nil)
}

// fails expects an UpstreamError whose text contains all of want.
func fails(t testing.TB, err error, want ...string) {
	t.Helper()
	if _, ok := errors.AsType[*registry.UpstreamError](err); !ok {
		t.Fatalf("an *UpstreamError expected, found %T: %v", err, err)
	}
	for _, text := range want {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("got %q, want %q in it", err, text)
		}
	}
}

// A viewer watches names. Like the engine, it begins again when a watch ends.
type viewer struct {
	t       testing.TB
	stop    context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex          // protects the fields below
	ports  map[string][]uint16 // of the instances of each name that exists
	starts int
	errs   []error
}

func view(t testing.TB, s registry.Watcher, names ...string) *viewer {
	ctx, stop := context.WithCancel(context.Background())
	v := &viewer{t: t, stop: stop, ports: map[string][]uint16{}}
	v.running.Go(func() {
		for ctx.Err() == nil {
			v.mu.Lock()
			v.starts++
			v.mu.Unlock()
			err := s.Watch(ctx, registry.Revision{}, names, v.see)
			v.mu.Lock()
			v.errs = append(v.errs, err)
			v.mu.Unlock()
			select {
			case <-ctx.Done():
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	t.Cleanup(v.close)
	return v
}

func (v *viewer) close() {
	v.stop()
	v.running.Wait()
}

func (v *viewer) see(e registry.Event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch e.Kind {
	case registry.EventUpsert:
		ports := []uint16{}
		for _, in := range e.Record.Instances {
			ports = append(ports, in.Main().Port)
		}
		v.ports[e.Name] = ports
	case registry.EventDelete:
		delete(v.ports, e.Name)
	}
}

// has waits until the name has instances with exactly these ports.
func (v *viewer) has(name string, ports ...uint16) {
	v.t.Helper()
	testkit.Until(v.t, fmt.Sprintf("%s with the ports %d", name, ports), func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		seen, exists := v.ports[name]
		return exists && slices.Equal(seen, ports)
	})
}

func isNotFound(err error) bool { return errors.Is(err, registry.ErrNotFound) }
