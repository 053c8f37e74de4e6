package e2e_test

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	mirrorFor  = flag.Duration("mirror.for", 0, "for how long users share mirrors; at least until their nodes have crashed once")
	mirrorSeed = flag.Uint64("mirror.seed", 1, "seed of their requests and of the origin's responses; 0: a new one")
)

func TestNoUserGetsTheResponseOfAnotherFromOneNode(t *testing.T) {
	t.Parallel()
	shareMirrors(t, startMirrors(t, 1, nil))
}

// An audience is users who ask for the same few URLs, while the origin keeps changing its
// mind about who may share them.
type audience struct {
	*mirrored
	t       *testing.T
	stamper *stamper
	random  *rand.Rand
	places  []place // the URLs so far; the last ones are in use
	first   int     // the first URL of this episode
	errands int
	rough   bool // the origin fails, so a client may get an error of the mirror
	seen    map[string]int
}

type place struct{ mirror, target string }

// sights are what must have happened, or the test would show nothing.
var sights = []string{"a personal response", "a shared response", "a user's own entry", "a copy after 304", "a copy in an outage",
	"an entry for a header"}

func shareMirrors(t *testing.T, m *mirrored) {
	seed := cmp.Or(*mirrorSeed, rand.Uint64())
	t.Logf("-mirror.seed=%d", seed)
	c := &audience{mirrored: m, t: t, stamper: &stamper{manners: map[string]manner{}}, random: rand.New(rand.NewPCG(seed, uint64(len(m.nodes)))), seen: map[string]int{}}
	m.origin.Handle("/stamped/", c.stamper)
	missed := func(sight string) bool { return c.seen[sight] == 0 }
	for began := time.Now(); time.Since(began) < *mirrorFor || slices.ContainsFunc(sights, missed); {
		if time.Since(began) > *mirrorFor+5*deadline {
			t.Fatalf("of %q, only this has happened: %v", sights, c.seen)
		}
		c.episode()
	}
	c.searchOtherPorts()
	t.Logf("%d requests, %d calls of the origin: %v", c.errands, c.stamper.calls(), c.seen)
}

// episode has good times, bad responses, an outage, and a crash in that outage.
func (c *audience) episode() {
	rounds := func(n int) {
		for range n {
			c.round()
		}
	}
	c.rough, c.first = false, len(c.places)
	rounds(45)
	c.rough = true
	rounds(10)
	c.stamper.locked(func() { c.stamper.broken = true })
	c.revisit()
	c.crash()
	c.revisit()
	c.stamper.locked(func() { c.stamper.broken = false })
	c.awaitOrigin(c.t)
	c.revisit()
}

func anyOf[T any](c *audience, values ...T) T { return values[c.random.IntN(len(values))] }

func (c *audience) oneIn(n int) bool { return c.random.IntN(n) == 0 }

// round changes something about a URL, and lets users ask for it.
func (c *audience) round() {
	fresh := len(c.places) == c.first || c.oneIn(3)
	if fresh {
		target := fmt.Sprintf(anyOf(c, "/stamped/%d", "/stamped/%d?a=b%%23c&api_key=secret-of-all", "/stamped/ruled/%d"), len(c.places))
		c.places = append(c.places, place{anyOf(c, mirrorNames...), target})
	}
	p := anyOf(c, c.places[max(c.first, len(c.places)-3):]...)
	if fresh {
		p = c.places[len(c.places)-1]
	}
	if fresh || c.oneIn(2) {
		m := c.manner()
		c.stamper.locked(func() { c.stamper.manners[p.target] = m })
	}
	switch n := anyOf(c, c.nodes...); c.random.IntN(10) {
	case 0:
		c.purge(c.t, n.url(p.mirror, p.target))
	case 1, 2:
		n.invalidatesAtLast(object{"registry": p.mirror, "prefixes": []string{p.target[1:] + "#"}, "mode": anyOf(c, "soft", "verify"), "wait": "all"})
	}
	c.together(c.draw(p, 6), c.oneIn(4))
}

// revisit asks for the last URLs once more.
func (c *audience) revisit() {
	for _, p := range c.places[max(0, len(c.places)-12):] {
		c.together(c.draw(p, 4), false)
	}
}

func (c *audience) manner() manner {
	m := manner{header: http.Header{}, size: anyOf(c, 100, 100, 100, 100, 5000, 5000, 3*mirrorMaxBody), gzip: c.oneIn(4), chunked: c.oneIn(2),
		etag: anyOf(c, "", `"1"`, `"1"`, `"1"`, `"2"`), torn: c.rough && c.oneIn(4)}
	if control := anyOf(c, "", "", "max-age=3600", "max-age=3600", "public, s-maxage=3600", "no-cache", "max-age=0, stale-while-revalidate=3600"); control != "" {
		m.header.Set("Cache-Control", control)
	}
	if c.oneIn(5) {
		m.status = anyOf(c, http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden, http.StatusTemporaryRedirect)
	}
	if c.rough && c.oneIn(2) {
		m.status = anyOf(c, http.StatusInternalServerError, http.StatusServiceUnavailable, http.StatusTooManyRequests)
	}
	if c.oneIn(2) {
		m.header.Add("Vary", anyOf(c, "X-Tenant, Accept-Encoding", "X-User", "accept, x-user", "X-Trace", "X-Trace", "Cookie, Authorization"))
	}
	if c.oneIn(3) {
		name, value, _ := strings.Cut(anyOf(c, "Cache-Control: private", "Cache-Control: Private", `Cache-Control: private="X-Stamp"`,
			"Cache-Control: no-store", "Set-Cookie: yes", "Set-Cookie: yes", "Vary: *", "Content-Type: text/event-stream"), ": ")
		m.header.Add(name, value)
	}
	return m
}

// draw returns requests for a URL, most of which differ only in who asks.
func (c *audience) draw(p place, n int) (all []errand) {
	login := anyOf(c, "", "", "", "", "Bearer", "Basic", "Cookie", "both")
	for range n {
		c.errands++
		user := anyOf(c, mirrorUsers...)
		e := errand{c.random.IntN(len(c.nodes)), p.mirror, http.MethodGet, p.target, headerOf("X-Request", fmt.Sprint(c.errands), "User-Agent", user)}
		if c.oneIn(20) {
			e.method = anyOf(c, http.MethodHead, http.MethodHead, http.MethodPost)
		}
		if c.oneIn(5) {
			c.logIn(e, anyOf(c, "", "Bearer", "Cookie"), user)
		} else {
			c.logIn(e, login, user)
		}
		for _, h := range []struct {
			oneIn       int
			name, value string
		}{{3, "X-User", "secret-of-" + user}, {12, fmt.Sprint("X-Made-Up-", c.random.IntN(3)), "secret-of-" + user},
			{12, "X-Api-Key", "secret-of-" + user}, {2, "X-Trace", user}, {8, "X-Tenant", user}, {12, "Accept", "text/" + user}, {2, "Accept-Encoding", "gzip"},
			{12, "If-None-Match", `"1"`}, {12, "Range", "bytes=0-59"}, {12, "Cache-Control", anyOf(c, "max-age=0", "no-cache")}} {
			if c.oneIn(h.oneIn) {
				e.header.Set(h.name, h.value)
			}
		}
		all = append(all, e)
	}
	return all
}

func (c *audience) logIn(e errand, how, user string) {
	secret := "secret-of-" + user
	if e.mirror == delegated {
		secret = tokenOf(user)
	}
	switch {
	case how == "Basic":
		e.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+secret)))
	case how == "Bearer" || e.mirror == delegated:
		e.header.Set("Authorization", "Bearer "+secret)
	case how == "both":
		e.header.Set("Authorization", "Bearer secret-of-all")
	}
	if how == "Cookie" || how == "both" {
		e.header.Set("Cookie", "session=secret-of-"+user)
	}
}

// together sends requests while the origin holds back its responses. The first request
// begins the fetch, and its client may leave while the others wait.
func (c *audience) together(errands []errand, firstLeaves bool) {
	gate := make(chan struct{})
	c.stamper.locked(func() { c.stamper.gate = gate })
	calls := c.stamper.calls()
	got := make([]delivery, len(errands))
	ctx, leave := context.WithCancel(c.t.Context())
	defer leave()
	var clients, sent sync.WaitGroup
	var answered atomic.Bool
	for i, e := range errands {
		sent.Add(1)
		wrote := sync.OnceFunc(sent.Done)
		own := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { wrote() }})
		clients.Go(func() {
			got[i] = c.send(own, e.method, c.nodes[e.node].url(e.mirror, e.target), e.header, "")
			answered.Store(true)
			wrote()
		})
		if ctx = c.t.Context(); i == 0 {
			testkit.Until(c.t, "the first request arrives", func() bool { return answered.Load() || c.stamper.calls() > calls })
		}
	}
	if sent.Wait(); firstLeaves {
		leave()
	}
	<-time.After(3 * time.Millisecond) // most requests wait for the fetch by now, and the others must be answered rightly too
	close(gate)
	clients.Wait()
	for i, e := range errands {
		c.check(e, got[i], firstLeaves && i == 0)
	}
}

func (c *audience) check(e errand, got delivery, left bool) {
	if err := c.stamper.judge(e, got); err != nil {
		c.t.Fatal(err)
	}
	inHeader, inBody := serialsIn(got.header.Get("X-Stamp")), serialsIn(got.body)
	if !c.rough && !left && (got.err != nil || len(inHeader) == 0 && got.status != http.StatusNotModified) {
		c.t.Fatalf("%v\ngot %v\nalthough the origin works", e, got)
	}
	if len(inHeader) == 0 || len(inBody) == 0 {
		return
	}
	u := c.stamper.utterance(inBody[0])
	for i, seen := range []bool{u.personal(), !u.isFor(e), !u.isFor(e) && e.mirror != delegated && u.asked.Get("Authorization")+u.asked.Get("Cookie") != "", inHeader[0] != inBody[0], c.stamper.broken,
		!u.isFor(e) && u.asked.Get("X-User") != ""} {
		if seen {
			c.seen[sights[i]]++
		}
	}
}

// searchOtherPorts asks the data port and the admin port for all that the mirrors hold.
// No answer and no log may have a part of a response, or a credential.
func (c *audience) searchOtherPorts() {
	for _, n := range c.nodes {
		var held struct {
			Entries []struct{ Registry, Name string }
		}
		if err := json.Unmarshal(n.ask(http.MethodGet, "/v1/entries", "").body, &held); err != nil || len(held.Entries) == 0 {
			c.t.Fatalf("the node lists no entries: %v", err)
		}
		paths := []string{"/v1/entries", "/v1/entries?explain=true", "/v1/entries/search", "/v1/history", "/v1/busiest?limit=1000", "/v1/readers", "/v1/status", "/v1/registries", "/v1/coverage", "/metrics", "/readyz",
			"/v1/services", "/v1/services?kind=response", "/v1/catalog/services"}
		for range 8 {
			e := anyOf(c, held.Entries...)
			for _, path := range []string{"/v1/services/", "/v1/values/", "/v1/explanations/", "/v1/registries/" + e.Registry + "/services/"} {
				paths = append(paths, path+url.PathEscape(e.Name)+anyOf(c, "?view=document", "?view=document&kind=response", "?kind=response", ""))
			}
		}
		outputs := map[string]string{"the log": n.Output()}
		for _, path := range paths {
			outputs[n.data+path] = c.read(n.data+path, "Authorization", "Bearer "+operatorsToken).body
			outputs[n.admin+path] = c.read(n.admin + path).body
		}
		for where, output := range outputs {
			if found := telltale.FindString(output); found != "" {
				c.t.Errorf("%s has %q", where, found)
			}
		}
	}
}

// telltale matches a stamp, a credential, and the credential of a user in Base64.
var telltale = regexp.MustCompile(`stamp-\d+|secret-of-\w+|Basic(\W|%20)\w{20,}`)
