package server_test

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// These are the things that a program of [readings] can read. All but the clock have a version.
const (
	aPlainPage = iota
	aPost
	aKeyedPage
	aPut
	aValue
	theClock
)

// readings returns what a program reads for a URL. Each choice depends on the seed and on all that was read before.
func readings(seed uint64, url string, read func(what int) int64) (seen []string) {
	for range 3 {
		sofar := fnv.New64()
		fmt.Fprint(sofar, url, seen)
		what := rand.New(rand.NewPCG(seed, sofar.Sum64())).IntN(theClock + 1)
		seen = append(seen, fmt.Sprint(what, "=", read(what)))
	}
	return seen
}

// A world has a version of each thing, and knows which of them purges have made certain.
type world struct {
	*node
	seed            uint64
	guards          bool // the program admits the request, and the origin answers with what it has read
	began           time.Time
	values          *registrytest.Fake
	present, purged [theClock]atomic.Int64
}

// lifetimeOf returns the s-maxage that the program states for a path, in seconds.
func lifetimeOf(path string) int { return int(path[len(path)-1]) % 2 }

func (w *world) serve(rw http.ResponseWriter, r *http.Request) {
	if seen := r.Header.Get("X-Seen"); seen != "" { // a guard has admitted the request
		answers(seen, "Cache-Control: no-store")(rw, r)
		return
	}
	what := must(strconv.Atoi(r.URL.Path[1:]))
	if rw.Header().Set("Cache-Control", "no-store"); what == aPlainPage {
		rw.Header().Set("Cache-Control", "s-maxage=3600")
	}
	fmt.Fprint(rw, w.present[what].Load())
}

func (w *world) handle(g guest) *web.Response {
	path := g.URL()[strings.LastIndexByte(g.URL(), '/'):]
	r := text(strings.Join(readings(w.seed, path, func(what int) int64 { return must(strconv.ParseInt(w.readFor(g, what), 10, 64)) }), " "))
	r.Header.Set("Cache-Control", fmt.Sprint("s-maxage=", lifetimeOf(path)))
	_, clock, timed := strings.Cut(textOf(r), fmt.Sprint(theClock, "="))
	if timed {
		r.Header.Set(headerVolatile, "1")
	}
	if !w.guards {
		return r
	}
	verdict := admit(time.Hour)
	if timed && lifetimeOf(path) == 0 {
		verdict = admit(0)
	} else if timed {
		first, _, _ := strings.Cut(clock, " ")
		verdict.Header.Set(headerUntil, fmt.Sprint(w.began.UnixNano()+must(strconv.ParseInt(first, 10, 64))+int64(time.Second)))
	}
	verdict.Header.Set("X-Seen", textOf(r))
	return verdict
}

func (w *world) readFor(g guest, what int) string {
	path, tags := fmt.Sprint("/", what), []string{fmt.Sprint(what)}
	switch what {
	case aPlainPage:
		return textOf(g.get(path))
	case aPost:
		return textOf(g.post(path, "query", web.Caching{TTLs: anHour, Tags: tags}))
	case aKeyedPage:
		return textOf(g.send(web.Request{URL: path + "?" + g.header("User-Agent"), Caching: &web.Caching{TTLs: anHour, Key: "k", Tags: tags}}))
	case aPut:
		if known := g.send(web.Request{URL: "/made", Caching: &web.Caching{Cache: "c"}}); known.Status == http.StatusOK {
			return textOf(known)
		}
		made, h := textOf(g.get(path)), http.Header{"Cache-Control": {"max-age=3600"}, "Cache-Tag": tags}
		g.send(web.Request{Method: http.MethodPut, URL: "/made", Body: web.BodyOf([]byte(made), false), Caching: &web.Caching{Cache: "c", Status: 200, Header: h}})
		return made
	case aValue:
		return strings.TrimPrefix(g.read("B", "v"), "200 ")
	}
	return fmt.Sprint(int64(time.Since(w.began)))
}

func (w *world) change(what int) {
	version := w.present[what].Add(1)
	switch what {
	case aPlainPage:
		w.expect(200, "PURGE /0", bearer("p"))
	case aValue:
		putValue(w.values, "v", fmt.Sprint(version))
		w.invalidateName(registry.ModeHard, "values", "v")
	default:
		w.expect(200, "PURGE /", bearer("p"), fmt.Sprint("Surrogate-Key: ", what))
	}
	w.purged[what].Store(version)
}

// check asks for a path, and fails unless a new run could have given the answer.
func (w *world) check(c *client, path string, agent int) {
	var least [theClock + 1]int64
	for what := range theClock {
		least[what] = w.purged[what].Load()
	}
	least[theClock] = int64(time.Since(w.began) - time.Duration(lifetimeOf(path))*time.Second)
	r := c.send(head("GET "+path, fmt.Sprint("User-Agent: ", agent))).reply("GET")
	if w.guards && r.StatusCode == http.StatusForbidden { // the machine has stalled for longer than the verdict lasts
		return
	}
	shown := strings.Fields(r.body)
	again := readings(w.seed, path, func(what int) (value int64) {
		if len(shown) > 0 {
			_, _ = fmt.Sscanf(shown[0], "%d=%d", new(int), &value) // the comparison below finds a wrong text
			shown = shown[1:]
		}
		if value < least[what] {
			w.t.Errorf("seed %d: %s has %d of %d, which was over before the request: %s", w.seed, path, value, what, r)
		}
		return value
	})
	if want := strings.Join(again, " "); r.body != want {
		w.t.Errorf("seed %d: %s got %s, and a new run reads %s", w.seed, path, r, want)
	}
}

func TestAKeptResultEqualsANewRunWhilePurgesRaceWithReads(t *testing.T) {
	t.Parallel()
	const clients, paths = 3, 6
	var worlds []*world
	var kept, runs int64
	for seed := range uint64(10) {
		w := &world{seed: seed, guards: seed >= 6, began: time.Now(), values: registrytest.NewFake("values")}
		putValue(w.values, "v", "0")
		s := cacheable(w.handle)
		w.node = start(t, w.serve, s.on("api"), bindsTo(w.values, registry.KindValue, "values"), withPurger)
		var asking sync.WaitGroup
		for agent := range clients {
			c, choose := w.dial(), rand.New(rand.NewPCG(seed, uint64(agent)))
			asking.Go(func() {
				for range 120 {
					if w.check(c, fmt.Sprint("/p", choose.IntN(paths)), agent); agent == 0 && choose.IntN(4) == 0 {
						w.change(choose.IntN(theClock))
					}
				}
			})
		}
		asking.Wait()
		worlds, kept, runs = append(worlds, w), kept+s.kept.Load(), runs+s.runs.Load()
	}
	if kept < runs/20 {
		t.Errorf("only %d results were kept ones, beside %d runs", kept, runs)
	}
	<-time.After(time.Second) // now all lifetimes are over
	for _, w := range worlds {
		c := w.dial()
		for path := range paths {
			w.check(c, fmt.Sprint("/p", path), 0)
		}
	}
}
