package kubernetes_test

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
	"github.com/edgecache/edgecache/registry/kubernetes"
	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

// deadline is how long a test waits for anything.
const deadline = time.Minute

// A map of JSON.
type object = kubernetestest.Object

func start(t testing.TB) *kubernetestest.Server {
	t.Helper()
	s := kubernetestest.Start()
	t.Cleanup(s.Close)
	return s
}

func options(s *kubernetestest.Server) kubernetes.Options {
	return kubernetes.Options{Name: "kube", Address: registry.Strings{s.Address()}, Window: time.Second}
}

func open(t testing.TB, o kubernetes.Options) *kubernetes.Source {
	t.Helper()
	s, err := kubernetes.New(o)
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

// slice returns an EndpointSlice of a service, with one pod for each address.
func slice(service string, port int, addresses ...string) object {
	endpoints := []any{}
	for _, address := range addresses {
		endpoints = append(endpoints, object{"addresses": []string{address}, "conditions": object{"ready": true},
			"targetRef": object{"kind": "Pod", "name": "pod-" + address, "uid": address}})
	}
	return object{
		"metadata":    map[string]any{"labels": map[string]string{"kubernetes.io/service-name": service}},
		"addressType": "IPv4", "ports": []any{object{"name": "http", "port": port}}, "endpoints": endpoints,
	}
}

// managed marks an EndpointSlice as one that Kubernetes has made for a Service.
func managed(o object) object {
	o["metadata"].(map[string]any)["labels"].(map[string]string)["endpointslice.kubernetes.io/managed-by"] = "endpointslice-controller.k8s.io"
	return o
}

// A space shows the services of one namespace under their names there, because
// the conformance suite has names without a slash.
type space struct {
	*kubernetes.Source
	name string
}

func (s space) short(names []string) []string {
	out := []string{}
	for _, name := range names {
		if rest, ok := strings.CutPrefix(name, s.name+"/"); ok {
			out = append(out, rest)
		}
	}
	return out
}

func (s space) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	rec, err := s.Source.Lookup(ctx, s.name+"/"+name, have)
	if rec != nil {
		rec.Key.Name = name
	}
	return rec, err
}

func (s space) List(ctx context.Context) ([]string, error) {
	names, err := s.Source.List(ctx)
	if err != nil {
		return nil, err
	}
	return s.short(names), nil
}

func (s space) WatchList(ctx context.Context, emit func([]string)) error {
	return s.Source.WatchList(ctx, func(names []string) {
		if names != nil {
			names = s.short(names)
		}
		emit(names)
	})
}

func (s space) Watch(ctx context.Context, from registry.Revision, names []string, emit func(registry.Event)) error {
	var long []string
	for _, name := range names {
		long = append(long, s.name+"/"+name)
	}
	return s.Source.Watch(ctx, from, long, func(e registry.Event) {
		if e.Name != "" {
			name, ok := strings.CutPrefix(e.Name, s.name+"/")
			if !ok {
				return
			}
			if e.Name = name; e.Record != nil {
				e.Record.Key.Name = name
			}
		}
		emit(e)
	})
}

// A viewer watches all services. Like the engine, it begins again when the watch
// ends.
type viewer struct {
	t       testing.TB
	stop    context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex // protects the fields below
	shown  map[string]string
	events int
	synced int
	errs   []error
}

func view(t testing.TB, s registry.Watcher) *viewer {
	ctx, stop := context.WithCancel(context.Background())
	v := &viewer{t: t, stop: stop, shown: map[string]string{}}
	v.running.Go(func() {
		for ctx.Err() == nil {
			err := s.Watch(ctx, registry.Revision{}, nil, v.see)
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
	v.events++
	switch e.Kind {
	case registry.EventUpsert:
		v.shown[e.Name] = addresses(e.Record)
	case registry.EventDelete:
		delete(v.shown, e.Name)
	case registry.EventSynced:
		v.synced++
	case registry.EventUnreadable:
		if e.Name == "" {
			v.errs = append(v.errs, e.Err)
		}
	}
}

// addresses returns where the instances of a record are.
func addresses(rec *registry.Record) string {
	list := []string{}
	for _, in := range rec.Instances {
		list = append(list, fmt.Sprintf("%s:%d", in.Main().Address, in.Main().Port))
	}
	slices.Sort(list)
	return strings.Join(list, " ")
}

// has waits until a service has exactly these addresses.
func (v *viewer) has(name, want string) {
	v.t.Helper()
	testkit.Until(v.t, fmt.Sprintf("%s at %q", name, want), func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		got, known := v.shown[name]
		return known && got == want
	})
}

func (v *viewer) lacks(name string) {
	v.t.Helper()
	testkit.Until(v.t, "absence of "+name, func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		_, known := v.shown[name]
		return !known && v.synced > 0
	})
}

// last returns why the watch ended or stalled last.
func (v *viewer) last() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.errs) == 0 {
		return nil
	}
	return v.errs[len(v.errs)-1]
}
