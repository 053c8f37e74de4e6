package micro_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/micro/go-micro/client/selector"
	"github.com/micro/go-micro/registry"
	"github.com/micro/go-micro/router"

	"github.com/edgecache/edgecache/client"
	edgecache "github.com/edgecache/edgecache/client/micro"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAWatcherReturnsEachChangeOfANode(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2), serviceOf("other", "1", 1))
	r := open(t, etcd, startBefore(t, etcd, "").Data)
	all, one := watch(t, r), watch(t, r, registry.WatchService("greeter"))
	both := func(action string, want *registry.Service) {
		t.Helper()
		expect(t, all, action, want)
		expect(t, one, action, want)
	}

	must(t, etcd.Deregister(serviceOf("other", "1", 1)))
	expect(t, all, "delete", serviceOf("other", "1", 1))
	register(t, etcd, serviceOf("new/one", "1", 1))
	expect(t, all, "create", serviceOf("new/one", "1", 1))
	register(t, etcd, serviceOf("greeter", "2", 3))
	both("create", serviceOf("greeter", "2", 3))
	changed := serviceOf("greeter", "1", 2)
	changed.Endpoints[0].Request.Values[0].Type = "Person"
	register(t, etcd, changed)
	both("update", changed)
	register(t, etcd, serviceOf("greeter", "2", 1))
	both("delete", serviceOf("greeter", "1", 1))
	both("create", serviceOf("greeter", "2", 1))

	one.Stop()
	r.Stop()
	for _, w := range []registry.Watcher{one, all} {
		if _, err := w.Next(); err != registry.ErrWatcherStopped {
			t.Errorf("after Stop: %v, want ErrWatcherStopped", err)
		}
	}
}

func TestAWatcherOutlastsItsNode(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	first, second := startBefore(t, etcd, ""), startBefore(t, etcd, "")
	r := open(t, etcd, first.Data+", "+second.Data)
	w := watch(t, r)
	first.Kill()
	must(t, etcd.Deregister(serviceOf("greeter", "1", 1)))
	expect(t, w, "delete", serviceOf("greeter", "1", 1))

	second.Kill()
	register(t, etcd, serviceOf("other", "1", 1))
	second.start()
	expect(t, w, "create", serviceOf("other", "1", 1))
}

func TestBeyondItsMemoryAWatcherStillNamesWhatIsGone(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	r := open(t, etcd, startBefore(t, etcd, "").Data, edgecache.WithMaxBytes(1))
	w := watch(t, r)
	must(t, etcd.Deregister(serviceOf("greeter", "1", 1)))
	expect(t, w, "delete", &registry.Service{Name: "greeter", Version: "1", Nodes: []*registry.Node{{Id: "node-01", Address: "127.0.0.1:9001"}}})
	must(t, has(r, "greeter", serviceOf("greeter", "1", 2))())
}

func TestTheSelectorAndTheRouterFollowChanges(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	r := open(t, etcd, startBefore(t, etcd, "").Data)
	s := selector.NewSelector(selector.Registry(r), selector.SetStrategy(selector.RoundRobin))
	defer s.Close()
	routes := router.NewRouter(router.Registry(r))
	must(t, routes.Start())
	defer routes.Stop()
	agree := func(want ...string) {
		t.Helper()
		testkit.Eventually(t, "both have the addresses", func() error {
			var selected, routed []string
			next, err := s.Select("greeter")
			if err != nil && err != selector.ErrNotFound {
				return err
			}
			for i := 0; i < 6 && err == nil; i++ {
				n, _ := next()
				selected = append(selected, n.Address)
			}
			found, _ := routes.Lookup(router.QueryService("greeter")) // fails if there are none
			for _, route := range found {
				routed = append(routed, route.Address)
			}
			slices.Sort(selected)
			slices.Sort(routed)
			if !slices.Equal(slices.Compact(selected), want) || !slices.Equal(routed, want) {
				return fmt.Errorf("selected %v and routed %v, want %v", selected, routed, want)
			}
			return nil
		})
	}
	agree("127.0.0.1:9001", "127.0.0.1:9002")

	moved := serviceOf("greeter", "1", 2)
	moved.Nodes[0].Address = "127.0.0.1:9003"
	register(t, etcd, serviceOf("greeter", "2", 1), moved)
	agree("127.0.0.1:9001", "127.0.0.1:9003")
	must(t, etcd.Deregister(serviceOf("greeter", "1", 1, 2)))
	agree()
	register(t, etcd, serviceOf("greeter", "3", 4))
	agree("127.0.0.1:9004")
}

func TestAWatcherPassesChangesOnWhileItLoadsOtherServices(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2), serviceOf("slow", "1", 1))
	asked, release := make(chan struct{}, 1), make(chan struct{})
	front := startFront(t, startBefore(t, etcd, ""), func(_ http.ResponseWriter, r *http.Request, body string) bool {
		if strings.Contains(body, `"slow"`) {
			select {
			case asked <- struct{}{}:
			default:
			}
			select {
			case <-release:
			case <-r.Context().Done():
			}
		}
		return false
	})
	r := open(t, nil, front, edgecache.WithClient(client.Options{Timeout: 2 * testkit.Patience}))
	must(t, has(r, "greeter", serviceOf("greeter", "1", 1, 2))())
	go func() {
		<-asked
		if err := etcd.Deregister(serviceOf("greeter", "1", 1)); err != nil {
			t.Error(err)
		}
	}()
	defer time.AfterFunc(testkit.Patience, r.Stop).Stop()
	w := watch(t, r)
	expect(t, w, "delete", serviceOf("greeter", "1", 1))
	register(t, etcd, serviceOf("new", "1", 1))
	close(release)
	expect(t, w, "create", serviceOf("new", "1", 1))
	must(t, etcd.Deregister(serviceOf("slow", "1", 1)))
	expect(t, w, "delete", serviceOf("slow", "1", 1))
}
