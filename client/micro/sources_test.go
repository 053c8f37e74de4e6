package micro_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestTheWrappedRegistryStandsInUntilANodeIsBack(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	n := startBefore(t, etcd, "")
	running := open(t, etcd, n.Data)
	before := watch(t, running)
	n.Kill()

	started := open(t, etcd, n.Data)
	must(t, has(started, "greeter", serviceOf("greeter", "1", 1, 2))())
	must(t, has(started, "unknown")())
	must(t, lists(started, serviceOf("greeter", "1", 1, 2))())
	after := watch(t, started)
	must(t, etcd.Deregister(serviceOf("greeter", "1", 1)))
	expect(t, before, "delete", serviceOf("greeter", "1", 1))
	expect(t, after, "delete", serviceOf("greeter", "1", 1))
	must(t, has(running, "greeter", serviceOf("greeter", "1", 2))())
	register(t, etcd, serviceOf("other", "1", 1))
	expect(t, before, "create", serviceOf("other", "1", 1))
	expect(t, after, "create", serviceOf("other", "1", 1))

	n.start()
	testkit.Eventually(t, "only the node watches etcd", etcd.hasWatches(1))
	register(t, etcd, serviceOf("other", "1", 2))
	testkit.Eventually(t, "the node reports changes", has(started, "other", serviceOf("other", "1", 1, 2)))
}

func TestAFreezeIsNoOutage(t *testing.T) {
	t.Parallel()
	etcd, greeter, other := startEtcd(t), serviceOf("greeter", "1", 1, 2), serviceOf("other", "1", 1)
	register(t, etcd, greeter, other)
	n := startBefore(t, etcd, "")
	running := open(t, etcd, n.Data)
	must(t, has(running, "greeter", greeter)())
	admin, err := client.New(client.Options{Address: n.Admin})
	must(t, err)
	defer admin.Close()
	reader, err := client.New(client.Options{Address: n.Data})
	must(t, err)
	defer reader.Close()
	_, err = admin.Freeze(t.Context(), registry.FreezeRequest{})
	must(t, err)
	must(t, etcd.Deregister(greeter))
	_, err = admin.Invalidate(t.Context(), client.Selectors{Registry: "etcd"}, client.InvalidateOptions{Mode: "verify"}) // so that the node believes the deletion at once
	must(t, err)
	testkit.Eventually(t, "only the freeze lists the service", func() error {
		if page, err := reader.ListPage(t.Context(), client.ListQuery{}); !page.Frozen {
			return fmt.Errorf("the list is %+v, %v", page, err)
		}
		return nil
	})
	started := open(t, etcd, n.Data)
	testkit.Eventually(t, "the list has the frozen service", lists(started, greeter, other))
	must(t, has(started, "greeter", greeter)())

	_, err = admin.Unfreeze(t.Context(), registry.FreezeScope{}, "")
	must(t, err)
	testkit.Eventually(t, "the freeze has ended", has(started, "greeter"))
}

func TestWhatTheWrappedRegistryHasDeletedStaysGoneWhenItFails(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	register(t, etcd, serviceOf("greeter", "1", 1, 2))
	n := startBefore(t, etcd, "")
	r := open(t, etcd, n.Data)
	must(t, has(r, "greeter", serviceOf("greeter", "1", 1, 2))())
	n.Kill()
	must(t, etcd.Deregister(serviceOf("greeter", "1", 1)))
	testkit.Eventually(t, "the node is gone", has(r, "greeter", serviceOf("greeter", "1", 2)))
	etcd.process.Kill()
	must(t, has(r, "greeter", serviceOf("greeter", "1", 2))())
	r.Stop()
	must(t, has(r, "greeter", serviceOf("greeter", "1", 2))())
}

func TestTheWrappedRegistryAnswersWhatANodeFailsButNotWhatItRefuses(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	problems := map[string]int{"denied": 403, "filter-failed": 503, "forbidden": 403, "rate-limited": 429, "registry-failed": 502}
	for kind := range problems {
		register(t, etcd, serviceOf(kind, "1", 1))
	}
	r := open(t, etcd, startFront(t, startBefore(t, etcd, ""), func(w http.ResponseWriter, r *http.Request, body string) bool {
		if r.URL.Path == "/v1/services" {
			fmt.Fprint(w, `{"services":[],"complete":true,"stale":true}`)
			return true
		}
		for kind, status := range problems {
			if strings.Contains(body, `"`+kind+`"`) {
				fmt.Fprintf(w, `{"results":[{"status":%d,"problem":{"type":"urn:edgecache:%s"}}]}`, status, kind)
				return true
			}
		}
		return false
	}))
	unfiltered := serviceOf("filter-failed", "")
	unfiltered.Metadata, unfiltered.Endpoints = nil, nil
	testkit.Eventually(t, "the list has no refused service", lists(r, unfiltered, serviceOf("rate-limited", "1", 1), serviceOf("registry-failed", "1", 1)))
}
