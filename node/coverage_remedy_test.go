package node

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/testkit"
)

// An advice is some traffic, the settings that the forecast must advise for it, and the ways to follow that.
type advice struct {
	want   traffic.Settings // 0: nothing would help
	origin http.HandlerFunc
	read   func(i int) []string // the request for [exchange], and its header

	// These are keys of the source. Any after a line break are sections of the file, in which DIR is a directory.
	keys    string
	follows []string

	forHits    bool // the advice raises the hit ratio, and not what survives
	registry   bool // the source is of the type httpjson, and no mirror
	names      int  // that it lists; the outage meets a lookup of each
	onLeaf     bool
	guarded    bool          // the node has the token ann
	challenged bool          // the client sends its header only after a 401
	pause      time.Duration // between two rounds of reads
}

const (
	advisedReads = 160
	outageReads  = 40
	round        = 4 // reads, of as many URLs
)

func responds(body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		for pair := range slices.Chunk(header, 2) {
			w.Header().Set(pair[0], pair[1])
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		io.WriteString(w, body)
	}
}

// reads returns the requests of a client that goes round its URLs. In all texts, {url} is the number
// of the URL, {job} is new for every second round, and {new} for each request.
func reads(texts ...string) func(int) []string {
	return func(i int) (filled []string) {
		values := strings.NewReplacer("{url}", strconv.Itoa(i%round), "{job}", strconv.Itoa(i/round/2), "{new}", strconv.Itoa(i))
		for _, text := range texts {
			filled = append(filled, values.Replace(text))
		}
		return filled
	}
}

const layer = "a layer"

// containerRegistry wants a token of its realm, as Docker Hub does even for public images.
func containerRegistry(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/token":
		io.WriteString(w, `{"token":"of-the-node"}`)
	case r.Header.Get("Authorization") == "":
		w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token",service="registry",scope="repository:app:pull"`)
		w.WriteHeader(http.StatusUnauthorized)
	default:
		io.WriteString(w, layer)
	}
}

const service = `{"instances":[{"address":"10.0.0.1","port":80}]}`

func listing(names int) http.HandlerFunc {
	list := make([]string, names)
	for i := range list {
		list[i] = fmt.Sprintf(`"s%d"`, i)
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/list" {
			io.WriteString(w, "["+strings.Join(list, ",")+"]")
		} else {
			io.WriteString(w, service)
		}
	}
}

func advices() map[string]advice {
	const (
		cc, hour, token = "Cache-Control", "max-age=3600", "Authorization"
		separate        = "credentials: separate"
		private         = "credentials: private"
		login           = "headers: {X-Api-Key: of-the-node}"
		disk            = "\nnode: {data_dir: DIR}\nstore: {min_free: 0%}"
	)
	rule := func(keys string) string { return `rules: [{path: "*", ` + keys + `}]` }
	public, plain := responds("one", cc, hour), reads("GET /{url}")
	user, job := reads("GET /{url}", token, "Bearer ann"), reads("GET /{url}", token, "Bearer {job}")
	blob := fmt.Sprintf("GET /v2/app{url}/blobs/sha256:%x", sha256.Sum256([]byte(layer)))
	many := func(i int) []string { return []string{fmt.Sprint("GET /", i%outageReads)} }
	return map[string]advice{
		"a rule that passes": {want: traffic.RemovePass, origin: public, read: plain, keys: rule("pass: true"), follows: []string{""}},
		"a rule that passes a token": {want: traffic.RemovePass | traffic.SeparateCredentials, origin: public, read: user,
			keys: rule("pass: true"), follows: []string{separate}},
		"a rule that passes a stream": {origin: responds("data: one\n\n", "Content-Type", "text/event-stream"), read: plain, keys: rule("pass: true")},

		"queries by POST":          {want: traffic.CachePost, origin: responds("one"), read: reads("POST /query q={url}"), follows: []string{rule("cache_post: true")}},
		"POSTs that only read":     {want: traffic.CachePost, origin: responds("one"), read: reads("POST /query q={url}"), keys: rule("invalidate: none"), follows: []string{rule("cache_post: true")}},
		"POSTs that do not repeat": {origin: responds("one"), read: reads("POST /query q={new}")},

		"a token":                       {want: traffic.SeparateCredentials, origin: public, read: user, follows: []string{separate}},
		"a token on a leaf":             {want: traffic.PrivateCredentials, origin: public, read: user, onLeaf: true, follows: []string{private}},
		"a token for each job":          {origin: public, read: job},
		"separate tokens of jobs":       {origin: public, read: job, keys: separate},
		"a token, and Vary: *":          {origin: responds("one", "Vary", "*"), read: user},
		"a token, and private":          {want: traffic.PrivateCredentials, origin: responds("one", cc, "private"), read: user, follows: []string{private}},
		"separate, and private":         {want: traffic.StorePrivate, origin: responds("one", cc, "private"), read: user, keys: separate, follows: []string{separate + ", store_private: true"}},
		"the node's login, and private": {want: traffic.StorePrivate, origin: responds("one", cc, "private"), read: user, guarded: true, keys: login, follows: []string{login + ", store_private: true"}},
		"private without a token":       {want: traffic.ContentFile, origin: responds("one", cc, "private"), read: plain, follows: []string{rule("content: file")}},
		"a private page":                {origin: responds("one", cc, "private", "Content-Type", "text/html"), read: plain},
		"private data of a site":        {origin: responds("one", cc, "private", "Content-Type", "application/json"), read: plain, keys: "profile: site"},
		"a session":                     {want: traffic.SeparateCredentials, origin: responds("one"), read: reads("GET /{url}", "Cookie", "session=ann"), follows: []string{separate}},
		"a session of a site":           {origin: responds("one"), read: reads("GET /{url}", "Cookie", "session=ann"), keys: "profile: site"},
		"a cookie of analytics":         {want: traffic.DropCookies, origin: public, read: reads("GET /{url}", "Cookie", "_ga={new}"), follows: []string{rule("drop_cookies: [_ga]")}},
		"a response with a cookie":      {want: traffic.DropCookies, origin: responds("one", "Set-Cookie", "visit=1"), read: plain, follows: []string{rule("drop_cookies: [visit]")}},
		"no-store":                      {want: traffic.ContentFile, origin: responds("one", cc, "no-store"), read: plain, keys: "profile: api", follows: []string{"profile: api, " + rule("content: file")}},
		"a token, private and no-store": {want: traffic.PrivateCredentials | traffic.OverrideNoStore, origin: responds("one", cc, "private, no-store"), read: user,
			follows: []string{private + ", " + rule("ttl: 0s")}},

		"pulls with one token": {want: traffic.ContainerRegistry, origin: containerRegistry, challenged: true, read: reads(blob, token, "Bearer ann"), follows: []string{"container_registry: true"}},
		"pulls with separate tokens": {want: traffic.ContainerRegistry, origin: containerRegistry, challenged: true, read: reads(blob, token, "Bearer {job}"), keys: separate,
			follows: []string{"container_registry: true", "profile: images"}},

		"a nonce in the query":    {want: traffic.DropParameters, origin: public, read: reads("GET /{url}?_={new}"), follows: []string{rule("drop_parameters: [_]")}},
		"a nonce in a header":     {want: traffic.Forward, origin: public, read: reads("GET /{url}", "X-Call", "{new}"), follows: []string{"forward: [X-Call]"}},
		"a query that does count": {origin: func(w http.ResponseWriter, r *http.Request) { responds(r.URL.RawQuery, cc, hour)(w, r) }, read: reads("GET /{url}?at={new}")},

		"no TTL":               {want: traffic.MirrorTTL, forHits: true, origin: responds("one"), read: plain, follows: []string{rule("ttl: 1h"), "ttl: 1h"}},
		"no-cache":             {want: traffic.IgnoreNoCache, forHits: true, origin: public, read: reads("GET /{url}", cc, "no-cache"), follows: []string{rule("ignore_no_cache: true")}},
		"no-cache, and no TTL": {want: traffic.MirrorTTL | traffic.IgnoreNoCache, forHits: true, origin: responds("one"), read: reads("GET /{url}", cc, "max-age=0"), follows: []string{rule("ttl: 1h, ignore_no_cache: true")}},
		"a package without a TTL": {want: traffic.RuleTTL, forHits: true, origin: responds("one"), read: reads("GET /{url}.tgz"), keys: "profile: downloads",
			follows: []string{"profile: downloads, " + rule("ttl: 1h")}},
		"a list without a TTL":     {forHits: true, origin: responds("one"), read: reads("GET /{url}.json"), keys: "profile: downloads"},
		"a list with no-cache":     {forHits: true, origin: public, read: reads("GET /dists/{url}/InRelease", cc, "max-age=0"), keys: "profile: apt"},
		"a list without a profile": {forHits: true, origin: responds("one"), read: reads("GET /dists/{url}/InRelease", cc, "max-age=0")},
		"a short TTL": {want: traffic.StaleWhileRevalidate, forHits: true, origin: responds("one"), read: plain, pause: 2 * time.Millisecond,
			keys: "ttl: 1ms", follows: []string{"ttl: 1ms, stale_while_revalidate: 1h"}},

		"the origin's bound": {want: traffic.RuleStaleIfError, origin: responds("one", cc, "stale-if-error=0"), read: plain, follows: []string{rule("stale_if_error: 1h")}},
		"the node's bound":   {want: traffic.StaleIfError, origin: responds("one"), read: plain, pause: 2 * time.Millisecond, keys: "stale_if_error: 1ms", follows: []string{"stale_if_error: 1h"}},

		"above max_body": {want: traffic.MaxBody, origin: responds(strings.Repeat("x", 2000)), read: plain, keys: "max_body: 1KiB", follows: []string{"max_body: 1MiB"}},
		"a large body":   {want: traffic.Disk, origin: responds(strings.Repeat("x", 2<<20+1), cc, hour), read: plain, follows: []string{disk}},
		"little memory": {want: traffic.Memory, origin: responds(strings.Repeat("x", 100<<10), cc, hour), read: many, keys: "\ncache: {memory: 1MiB}",
			follows: []string{"\ncache: {memory: 64MiB}", "\ncache: {memory: 1MiB}" + disk}},

		"a registry's no-store": {want: traffic.RegistryTTL, registry: true, origin: responds(service, cc, "no-store"), read: reads("GET /v1/services/s{url}"), follows: []string{"ttl: 1m"}},
		"no warm copies":        {want: traffic.WarmAuto, registry: true, names: 50, origin: listing(50), keys: "warm: none", follows: []string{"warm: auto"}},
		"a slow sweep":          {want: traffic.WarmRate, registry: true, names: 1300, origin: listing(1300), keys: "warm_rate: 0.01", follows: []string{"warm_rate: 1000"}},
	}
}

// open returns the node that clients ask, and the address at which they do.
func (a advice) open(t *testing.T, origin, keys string) (*Node, string) {
	keys, sections, _ := strings.Cut(strings.ReplaceAll(keys, "DIR", t.TempDir()), "\n")
	kind := `type: http, listen: "127.0.0.1:0"`
	if a.registry {
		kind = `type: httpjson, path: "/{name}", instances: /instances`
	}
	if a.names > 0 {
		kind += ", list: /list"
	}
	port := openPort
	if a.guarded {
		port = fmt.Sprintf("http: {listen: \"127.0.0.1:0\", tokens: [{name: ann, sha256: %x, scopes: [read]}]}\n", sha256.Sum256([]byte("ann")))
	}
	text := fmt.Sprintf("%sregistries: [{name: api, %s, address: %q, rate: 0, retries: 0, %s}]\n%s\n", port, kind, origin, keys, sections)
	if a.onLeaf {
		leaf := openFleetNode(t, "hub", text+asParent).leafWith(t, fmt.Sprintf(`mirrors: [{name: api, listen: "127.0.0.1:0", address: %q}]`, origin))
		leaf.willAnswer(t, "200 one", "GET /ready")
		return leaf.Node, leaf.Status().Mirrors[0].Listen
	}
	if !strings.Contains(sections, "data_dir") {
		text += "node: {data_dir: \"\"}\n"
	}
	n := openNode(t, parseConfig(t, text+`admin: {listen: "127.0.0.1:0"}`), Options{})
	testkit.Until(t, "a ready node", func() bool { return n.Status().Ready })
	if a.registry {
		return n, n.Addrs().HTTP
	}
	return n, n.Status().Mirrors[0].Listen
}

// remediesOf returns all that the forecast advises.
func remediesOf(n *Node) (all []string) {
	n.forecasts.outdated.Store(true)
	c := n.Coverage()[0]
	for _, g := range slices.Concat(c.Groups, c.Uncounted) {
		all = append(all, strings.TrimPrefix(g.Remedy, "on the members: "))
	}
	if c.Names != nil {
		all = append(all, c.Names.Remedy)
	}
	return slices.Compact(slices.DeleteFunc(all, func(remedy string) bool { return remedy == "" }))
}

// play returns the percentage of the reads that survive an outage, or that were hits. Before the outage, it calls settled.
func (a advice) play(t *testing.T, keys string, settled func(*Node) error) int {
	origin := testkit.NewServer(t, a.origin)
	defer origin.Close()
	n, address := a.open(t, origin.URL, keys)
	defer n.Close()
	read, before, during := a.read, advisedReads, outageReads
	if a.names > 0 {
		read, before, during = reads("GET /v1/services/s{new}"), 0, a.names
		exchange(address, "GET /v1/services", "Accept-Encoding", "identity")
	}
	answers := func(i int) bool {
		request := read(i)
		if a.challenged {
			if got, _ := exchange(address, request[0]); !strings.HasPrefix(got, "401") {
				return strings.HasPrefix(got, "200")
			}
		}
		got, _ := exchange(address, request[0], request[1:]...)
		return strings.HasPrefix(got, "200")
	}
	for i := range before {
		if i%round == 0 {
			<-time.After(a.pause)
		}
		if !answers(i) {
			t.Fatalf("with %q, %q fails before the outage", keys, read(i))
		}
	}
	<-time.After(a.pause)
	testkit.Eventually(t, "the forecast with "+cmp.Or(keys, "the defaults"), func() error { return settled(n) })
	if counts := n.traffic.Counts("api"); a.forHits {
		return int(100 * (counts[traffic.Hit] + counts[traffic.Stale]) / advisedReads)
	}
	origin.CloseClientConnections()
	origin.Close()
	var answered atomic.Int64
	var clients sync.WaitGroup
	for client := range round {
		clients.Go(func() {
			for i := client; i < during; i += round {
				if answers(before + i) {
					answered.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return 100 * int(answered.Load()) / during
}

func TestFollowingEachRemedyOfTheForecastHelps(t *testing.T) {
	t.Parallel()
	var followed traffic.Settings
	for name, a := range advices() {
		if len(a.follows) > 0 {
			followed |= a.want
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := coverage.Remedy(a.want)
			before := a.play(t, a.keys, func(n *Node) error {
				if got := remediesOf(n); strings.Join(got, "\n") != want {
					return fmt.Errorf("it advises %q, want %q: %+v", got, want, n.Coverage())
				}
				return nil
			})
			for _, keys := range a.follows {
				after := a.play(t, keys, func(n *Node) error {
					if got := remediesOf(n); slices.Contains(got, want) {
						return fmt.Errorf("it still advises %q", got)
					}
					if held := n.Coverage()[0].Names; held != nil && held.Held < a.names {
						return fmt.Errorf("it holds %+v", held)
					}
					return nil
				})
				if t.Logf("%d %%, and %d %% with %q", before, after, keys); after < before+10 {
					t.Error("the advice has not helped")
				}
			}
		})
	}
	if missing := traffic.AllSettings &^ followed; missing != 0 {
		t.Errorf("no case follows this advice: %s", coverage.Remedy(missing))
	}
}
