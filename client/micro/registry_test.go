package micro_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/micro/go-micro/registry"
	"github.com/micro/go-micro/registry/cache"

	edgecache "github.com/edgecache/edgecache/client/micro"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

func TestServicesComeBackAsTheyWereRegistered(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	r := open(t, etcd, startBefore(t, etcd, "").Data)
	must(t, lists(r)())
	must(t, has(r, "greeter")())
	one := func(name, address string) *registry.Service {
		return &registry.Service{Name: name, Nodes: []*registry.Node{{Id: "only", Address: address}}}
	}
	all := []*registry.Service{ // in the order of a list
		one("at-inbox", "_INBOX.k3Lx9"), one("at-name", "Host_1.example:80"),
		one("at-socket", "/run/a.sock"), one("at-v6", "[::1]:80"), one("at-zero", "[::]:0"),
		serviceOf("greeter", "1.0.0", 1, 2), serviceOf("greeter", "2.0.0", 3), serviceOf("greeter", "", 4),
		serviceOf("shop-cart", "1", 5), serviceOf("shop/cart", "1", 6), // one directory in etcd
		serviceOf("topic:go.micro/order created?", "ff.http.broadcast", 7),
	}
	register(t, etcd, all...)
	must(t, etcd.put(directory("greeter")+"/broken", []byte("{")))
	must(t, etcd.put(directory("greeter")+"/misplaced", []byte(text(serviceOf("other", "1", 9)))))
	versions := map[string][]*registry.Service{}
	for _, s := range all {
		versions[s.Name] = append(versions[s.Name], s)
	}
	testkit.Eventually(t, "all are listed", lists(r, all...))
	for name, want := range versions {
		must(t, has(r, name, want...)())
	}

	for _, s := range all[1:] {
		must(t, etcd.Deregister(s))
	}
	testkit.Eventually(t, "the service is gone", has(r, "shop/cart"))
	must(t, has(r, "")())
	if r.String() != "etcd" {
		t.Errorf("the registry is called %s, want the name of the wrapped one", r)
	}
}

func TestCallersMayChangeWhatTheyGet(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	n := startBefore(t, etcd, "")
	change := func(s *registry.Service, deeply bool) {
		if deeply {
			s.Metadata["team"], s.Nodes[0].Metadata["server"], s.Endpoints[0].Metadata["stream"] = "", "", ""
			s.Endpoints[0].Request.Values[0].Values[0].Name, s.Endpoints[0].Response.Type = "", ""
		}
		s.Version, s.Nodes[0].Address, s.Endpoints[0].Name = "", "", ""
		s.Nodes[0], s.Endpoints[1] = nil, nil
	}
	for deeply, r := range map[bool]registry.Registry{false: open(t, etcd, n.Data), true: open(t, etcd, n.Data, edgecache.WithOwnMetadata())} {
		got, err := r.GetService("greeter")
		must(t, err)
		listed, err := r.ListServices()
		must(t, err)
		change(got[0], deeply)
		change(listed[0], deeply)
		must(t, has(r, "greeter", serviceOf("greeter", "1", 1, 2))())
	}

	r := open(t, etcd, n.Data)
	w, own := watch(t, r), serviceOf("own", "1", 1)
	register(t, r, own)
	change(own, true)
	result, err := w.Next()
	must(t, err)
	change(result.Service, true)
	must(t, has(r, "own", serviceOf("own", "1", 1))())
}

func TestAProcessThatStartsDuringAnOutageIsServed(t *testing.T) {
	t.Parallel()
	etcd, greeter := startEtcd(t), serviceOf("greeter", "1", 1, 2)
	register(t, etcd, greeter)
	n := startBefore(t, etcd, "")
	testkit.Eventually(t, "the node has the service", has(open(t, etcd, n.Data), "greeter", greeter))
	etcd.process.Kill()

	theirs := cache.New(etcd)
	if _, err := theirs.GetService("greeter"); err == nil {
		t.Error("go-micro's cache has an answer")
	}
	theirs.Stop()
	r := open(t, etcd, n.Data)
	must(t, has(r, "greeter", greeter)())
	must(t, lists(r, greeter)())

	n.Terminate()
	must(t, has(r, "greeter", greeter)())
	must(t, lists(r, greeter)())
	if _, err := r.GetService("unknown"); err == nil || errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a name that nobody can look up: %v, want an outage", err)
	}
	n.start()
	r = open(t, etcd, n.Data)
	must(t, has(r, "greeter", greeter)())
	watch(t, r)
}

func TestAHundredProcessesCostTheRegistryOneWatch(t *testing.T) {
	t.Parallel()
	const processes = 100
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1))
	n := startBefore(t, etcd, "")
	var watchers []registry.Watcher
	for range processes {
		r := open(t, etcd, n.Data)
		must(t, has(r, "greeter", serviceOf("greeter", "1", 1))())
		watchers = append(watchers, watch(t, r))
	}
	register(t, etcd, serviceOf("greeter", "1", 2))
	for _, w := range watchers {
		expect(t, w, "create", serviceOf("greeter", "1", 2))
	}
	testkit.Eventually(t, "etcd has the watch of the node", etcd.hasWatches(1))

	for range processes {
		theirs := cache.New(etcd)
		defer theirs.Stop()
		must(t, has(theirs, "greeter", serviceOf("greeter", "1", 1, 2))())
	}
	testkit.Eventually(t, "etcd has a watch for each of go-micro's caches", etcd.hasWatches(1+processes))
}

func TestAProgramSeesItsOwnWritesBeforeTheNodeDoes(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	between := relay.Start(t, testkit.Address(t), etcd.address)
	r := open(t, etcd, startBefore(t, &etcdServer{address: between.Address}, "").Data)
	w := watch(t, r, registry.WatchService("greeter"))
	between.Set(relay.Dead)

	register(t, r, serviceOf("greeter", "1", 3))
	must(t, has(r, "greeter", serviceOf("greeter", "1", 1, 2, 3))())
	expect(t, w, "create", serviceOf("greeter", "1", 3))
	must(t, r.Deregister(serviceOf("greeter", "1", 1)))
	must(t, lists(r, serviceOf("greeter", "1", 2, 3))())
	expect(t, w, "delete", serviceOf("greeter", "1", 1))
	must(t, has(etcd, "greeter", serviceOf("greeter", "1", 2, 3))())

	// The node never sees the third node, so only time can settle that write.
	must(t, etcd.Deregister(serviceOf("greeter", "1", 3)))
	between.Set(relay.Open)
	expect(t, w, "delete", serviceOf("greeter", "1", 3))

	etcd.process.Kill()
	if err := r.Register(serviceOf("greeter", "1", 4)); err == nil {
		t.Error("Register succeeded without etcd")
	}
	must(t, has(r, "greeter", serviceOf("greeter", "1", 2))())
}

func TestErrorsSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1))
	must(t, etcd.put("/microservices/greeter/1", []byte(`{"id":"1","name":"greeter","endpoints":["grpc://127.0.0.1:9000"]}`)))
	n := startNode(t, fmt.Sprintf(`registries:
  - {name: kratos, type: etcd, address: [%[1]q], layout: kratos}
  - {name: bare, type: etcd, address: [%[1]q], layout: go-micro, documents: false}`, etcd.address))
	for _, c := range []struct{ address, registry, want string }{
		{n.Data, "kratos", "not from etcd with `layout: go-micro`"},
		{n.Data, "bare", "`documents: true`"},
		{n.Data, "nope", `there is no registry "nope"`},
		{"", "", "address is empty"},
	} {
		_, err := open(t, nil, c.address, edgecache.WithRegistry(c.registry)).GetService("greeter")
		if err == nil || errors.Is(err, registry.ErrNotFound) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("registry %q at %q: %v, want %s", c.registry, c.address, err, c.want)
		}
	}
	must(t, lists(open(t, nil, n.Data))())
}

// BenchmarkGetService looks up a service of 20 nodes, which each registry has in memory.
func BenchmarkGetService(b *testing.B) {
	etcd, greeter := startEtcd(b), serviceOf("greeter", "1", 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20)
	register(b, etcd, greeter)
	n, theirs := startBefore(b, etcd, ""), cache.New(etcd)
	defer theirs.Stop()
	for _, c := range []struct {
		name string
		registry.Registry
	}{{"go-micro", theirs}, {"default", open(b, etcd, n.Data)}, {"own", open(b, etcd, n.Data, edgecache.WithOwnMetadata())}} {
		must(b, has(c, "greeter", greeter)())
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := c.GetService("greeter"); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
