//go:build linux

package fleet_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	measuresLink = flag.Bool("link", false, "measure leaves on a slow link, which needs root and takes four minutes")
	idleFor      = flag.Duration("idle", time.Minute, "for how long -link counts the bytes of an idle leaf")
)

const (
	linkRate  = 512_000 // bits a second
	linkDelay = 300 * time.Millisecond

	defaultLease = 15 * time.Second
)

// The nodes have their default settings, apart from those that a figure names.
func TestLeavesOnASlowLink(t *testing.T) {
	if !*measuresLink {
		t.Skip("`make link` runs this test")
	}
	if os.Getenv(inside) == "" {
		startInside(t)
		return
	}
	core := newCore(t)
	congestion, err := os.ReadFile("/proc/sys/net/ipv4/tcp_congestion_control")
	if err != nil {
		t.Fatal(err)
	}
	figure("the slow link has %d kbit/s and a round trip of %v; TCP uses %s", linkRate/1000, 2*linkDelay, strings.TrimSpace(string(congestion)))
	t.Run("warm", func(t *testing.T) { measureWarming(t, core) })
	t.Run("start", func(t *testing.T) { measureStarts(t, core) })
	t.Run("invalidation", func(t *testing.T) { measureInvalidations(t, core) })
	t.Run("change", func(t *testing.T) { measureChanges(t, core) })
	t.Run("wait", func(t *testing.T) { measureWaits(t, core) })
}

func figure(format string, args ...any) { fmt.Printf("link: "+format+"\n", args...) }

func summary(times []time.Duration) string {
	slices.Sort(times)
	return fmt.Sprintf("median %d ms, worst %d ms of %d", times[len(times)/2].Milliseconds(), times[len(times)-1].Milliseconds(), len(times))
}

func (f *fleet) addSyncedLeaf(at *place) *node {
	n := f.addLeaf(at, "", nil, false)
	testkit.Eventually(f.t, "the leaf is synced", n.synced)
	return n
}

func (f *fleet) invalidate(wait string) {
	var c client.Confirmation
	if err := f.members[0].manage("/v1/invalidate", `{"services":[{"name":"probe"}],"wait":"`+wait+`"}`, &c); err != nil || len(c.Pending) > 0 {
		f.t.Fatalf("an invalidation: %+v, %v", c, err)
	}
}

// noise returns a text that no compression shortens by more than a quarter.
func noise(random *rand.ChaCha8, length int) string {
	bytes := make([]byte, length*3/4)
	_, _ = random.Read(bytes) // it never fails
	return base64.RawURLEncoding.EncodeToString(bytes)
}

// measureStarts has a registry without a watch and a long TTL, so the members make no calls of their own meanwhile.
func measureStarts(t *testing.T, core *place) {
	var names []string
	var list []object
	for i := range services {
		names = append(names, fmt.Sprint("service-", i))
		list = append(list, object{"name": names[i]})
	}
	f := newFleet(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = list
		if name, isOne := strings.CutPrefix(r.URL.Path, "/services/"); isOne {
			answer = object{"name": name, "instances": []object{{"address": addressOf(0), "port": 80}}}
		}
		_ = json.NewEncoder(w).Encode(answer) // the member would ask again
	}))
	f.startMembers(core, func(*node) object {
		return object{"registries": []object{{"name": "r", "type": "httpjson", "address": f.registry, "path": "/services/{name}", "list": "/services", "warm": "all", "ttl": "1h"}}}
	})
	f.fill(f.members, names, false)
	asks := !f.addSyncedLeaf(core).inherits()
	<-time.After(3 * time.Second) // for the members' last calls
	for _, count := range []int{1, 50} {
		began, before := time.Now(), f.calls.Load()
		var leaves []*node
		for range count {
			leaves = append(leaves, f.addLeaf(core, "", nil, false))
		}
		f.fill(leaves, names, asks)
		figure("calls of the registry until %d new leaves on a fast link hold %d warm names: %d in %.1f s", count, services, f.calls.Load()-before, time.Since(began).Seconds())
	}
}

// largeThings is a registry with one large service, and an origin with one large body.
func largeThings() http.Handler {
	random, instances, mux := rand.NewChaCha8([32]byte{}), []object{}, http.NewServeMux()
	for i := range 3000 {
		instances = append(instances, object{"address": addressOf(i), "port": 80, "metadata": object{"build": noise(random, 256)}})
	}
	mux.HandleFunc("/large", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(object{"name": "large", "instances": instances}) // the member would ask again
	})
	body := noise(random, 4<<20)
	mux.HandleFunc("/body", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(body))
	})
	return mux
}

// measureInvalidations gives each download a new leaf, because it may go on without its client.
func measureInvalidations(t *testing.T, core *place) {
	f := newFleet(t, largeThings())
	f.mirror = "files"
	f.startMembers(core, func(n *node) object {
		return object{"registries": []object{
			{"name": "r", "type": "httpjson", "address": f.registry, "path": "/{name}"},
			{"name": f.mirror, "type": "http", "address": f.registry, "listen": n.mirror, "max_body": "32MiB"},
		}}
	})
	far, link := newFarPlace(t, core, linkRate, linkDelay)
	measure := func(n *node, situation string, lasts time.Duration, url string) {
		ctx, stop := context.WithTimeout(t.Context(), lasts)
		var downloading sync.WaitGroup
		defer downloading.Wait()
		defer stop()
		if url != "" {
			downloading.Go(func() {
				defer stop()
				n.download(ctx, url)
			})
		}
		began, times := time.Now(), []time.Duration(nil)
		bytes := link.during(func() { times = f.probe(ctx, n) })
		figure("an invalidation, %s: %s; the link carried %.0f kbit/s", situation, summary(times), float64(bytes)*8/1000/time.Since(began).Seconds())
	}
	n := f.addSyncedLeaf(far)
	measure(n, "on an idle link", 5*time.Second, "")
	measure(n, "beside a record of 1 MB", 15*time.Second, "http://"+n.Admin+"/v1/services/large")
	n.Kill()
	n = f.addSyncedLeaf(far)
	measure(n, "beside a mirror's body of 4 MiB", 15*time.Second, "http://"+n.mirror+"/body")
}

// download asks until it has a whole answer.
func (n *node) download(ctx context.Context, url string) {
	for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, url, nil) // the URL is right
		if resp, err := n.place.client().Do(req); err == nil {
			_, err = io.Copy(io.Discard, resp.Body)
			if resp.Body.Close(); err == nil && resp.StatusCode == http.StatusOK {
				return
			}
		}
	}
}

// probe sends one invalidation after another to a member, and returns how long each took to the leaf.
func (f *fleet) probe(ctx context.Context, leaf *node) (times []time.Duration) {
	const applied = "edgecache_cache_invalidations_total"
	for ctx.Err() == nil || times == nil {
		<-time.After(100 * time.Millisecond)
		before, began := leaf.metric(applied), time.Now()
		f.invalidate("local")
		testkit.Until(f.t, "the leaf has the invalidation", func() bool { return leaf.metric(applied) > before })
		times = append(times, time.Since(began))
	}
	return times
}

func measureWaits(t *testing.T, core *place) {
	const leaves, mostWaits = 12, 9
	f := newPlainFleet(t, core)
	firstLease := time.After(defaultLease + 3*time.Second) // until then, a member cannot know who has a lease
	far, link := newFarPlace(t, core, 0, linkDelay)
	for range leaves {
		f.addLeaf(far, "", nil, false)
	}
	for _, n := range f.leaves {
		testkit.Eventually(t, "the leaves are synced", n.synced)
	}
	<-firstLease
	for _, delay := range []time.Duration{linkDelay, 0} {
		link.delay.Store(int64(delay))
		var times []time.Duration
		for end := time.Now().Add(defaultLease); len(times) < mostWaits && time.Now().Before(end); {
			<-time.After(2 * linkDelay)
			began := time.Now()
			f.invalidate("fleet")
			times = append(times, time.Since(began))
		}
		figure("wait=fleet with %d leaves at a round trip of %v: %s", leaves, 2*delay, summary(times))
	}
}
