//go:build linux

package jobs_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// githubScript reads a repository, and follows the URL in its body to the issues, and their header Link to the last page.
const githubScript = `get() { curl -fsS --compressed -m 15 --remove-on-error -H "Authorization: Bearer $PASSWORD" -H 'Accept: application/vnd.github+json' \
	-H 'X-GitHub-Api-Version: 2022-11-28' -D head -o got/$1 "$2"; }
for pass in $PASSES; do
	get repository $URL/repos/team/demo
	next=$(sed 's/.*"issues_url": "\([^{]*\).*/\1/' got/repository)
	for page in 1 2 3; do get issue-$page "$next"; next=$(sed -n 's/^link:.*<\([^>]*\)>; rel="next".*/\1/ip' head); done
done`

// tailScript reads all at once, so that an outage costs it one wait.
const tailScript = `curl -fs --no-progress-meter -m 15 --remove-on-error --parallel --parallel-immediate --parallel-max 300 -H "Authorization: Bearer $PASSWORD" \
	-o 'got/#1' "$URL/users/{$(echo $READS | tr ' ' ,)}"`

// nginxForAPIs leads the four links of a page to nginx, and takes 403 for a spent quota.
var nginxForAPIs = nginxSetup{key: "$http_accept", links: true,
	http: `map $upstream_http_link $link1 { "~^(.*)ORIGIN(.*)$" "$1http://LISTEN$2"; default $upstream_http_link; }
	map $link1 $link2 { "~^(.*)ORIGIN(.*)$" "$1http://LISTEN$2"; default $link1; }
	map $link2 $link3 { "~^(.*)ORIGIN(.*)$" "$1http://LISTEN$2"; default $link2; }
	map $link3 $link4 { "~^(.*)ORIGIN(.*)$" "$1http://LISTEN$2"; default $link3; }`,
	server: `proxy_hide_header Link; add_header Link $link4;
	proxy_cache_use_stale error timeout updating invalid_header http_403 http_429 http_500 http_502 http_503 http_504;`}

// apiSettings are the best that a release without profiles has for an API.
const apiSettings = "  forward: [\"*\"]\n  rules: [{path: \"*\", replace_links: true}]\n"

// withNodesToken lets the cache log in, in this scheme, for the clients that have its token.
func (j *job) withNodesToken(scheme string) {
	j.holder, j.login, j.direct = theNode, scheme+" "+tokenOf(nodeUser), false
	j.nginx.server += `if ($http_authorization !~ " ` + clientToken + `$") { return 401; }`
}

func githubJobs() []job {
	reads := always("repository", "issue-1", "issue-2", "issue-3")
	curl := client{program: "curl", script: githubScript, reads: reads}
	pygithub := client{program: "api-clients/bin/python", script: "$PROGRAM $TESTDATA/pygithub_client.py", reads: reads}
	octokit := client{program: "api-clients/node_modules", script: "ln -s $PROGRAM .; cp $TESTDATA/octokit/client.mjs .; node client.mjs", reads: reads}
	// Two users of curl differ in nothing but their tokens.
	own := job{name: "github-own-tokens", profile: "api", quick: true, serve: serveGitHub, quota: true, holder: eachClient, direct: true,
		clients: []client{curl.as("alice"), curl.as("bob"), pygithub.as("carol"), octokit.as("dave")}, late: []client{curl.as(stranger)},
		nginx: nginxForAPIs, settings: apiSettings}
	shared := own.variant("github-node-token", func(j *job) {
		j.withNodesToken("Bearer")
		j.clients = []client{curl, pygithub, octokit}
	})
	tail := shared.variant("github-long-tail", func(j *job) {
		// The node's sample holds all reads of these rounds, so chance has no part in the forecast. Wherever
		// a slow round makes the forecast's span begin, the forecast is 49 to 56 %, and the outage gives 55 %.
		j.partial, j.rounds, j.late = true, traffic.SampleSize/tailReads, nil
		j.clients = []client{{program: "curl", script: tailScript, reads: longTail}}
	})
	tail.quick = true
	shared.serve = func(o *origin) http.Handler { return &github{origin: o, secondary: true, used: map[string]int{}} }
	return []job{own, shared, tail, own.variant("github-token-per-run", func(j *job) {
		// A run reads nothing twice, or the forecast would depend on whether its span begins within a run.
		// A quarter of 16 runs has the reads that a forecast needs.
		run := curl.as("run-ROUND")
		run.script = "PASSES=1\n" + run.script
		j.partial, j.rounds, j.clients = true, 16, []client{run}
	})}
}

const tailReads = 250

// longTail draws tailReads of 20 000 users by Zipf's law. A round has the same ones in every trial.
func longTail(round int) (users []string) {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(uint64(round), 0)), 1.001, 1, 20_000)
	for range tailReads {
		users = append(users, fmt.Sprint("user-", zipf.Uint64()))
	}
	return users
}

// A github follows these pages of GitHub's documentation of its REST API: "Getting started" for the
// headers, "Using pagination", "Rate limits", and "Best practices", by which a 304 costs no quota.
type github struct {
	*origin
	secondary bool // its quota ends in the secondary rate limit, which only the body tells from a refusal

	mu   sync.Mutex     // protects used
	used map[string]int // by user
}

func serveGitHub(o *origin) http.Handler { return &github{origin: o, used: map[string]int{}} }

func (g *github) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", "application/json; charset=utf-8")
	h.Set("X-GitHub-Request-Id", fmt.Sprintf("%X", rand.Uint64()))
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ") // the scheme is Bearer or token
	user, known := strings.CutPrefix(token, tokenOf(""))
	status, text := http.StatusUnauthorized, `{"message": "Bad credentials"}`
	if known {
		status, text = g.route(h, r, user)
		etag := `W/"` + digest(text) + `"`
		if r.Header.Get("If-None-Match") == etag {
			status, text = http.StatusNotModified, ""
		}
		if !g.charge(h, user, status != http.StatusNotModified) {
			h.Del("Link")
			status, text = http.StatusForbidden, `{"message": "API rate limit exceeded"}`
		} else if g.is(spent) {
			h.Del("Link")
			status, text = http.StatusForbidden, `{"message": "You have exceeded a secondary rate limit."}`
		} else if status != http.StatusNotFound {
			h.Set("Etag", etag)
			h.Set("Cache-Control", "private, max-age=60, s-maxage=60")
			h.Set("Vary", "Accept, Authorization, Cookie, X-GitHub-OTP, Accept-Encoding, Accept, X-Requested-With")
		}
	}
	if status == http.StatusOK && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		text = packed(text)
	}
	w.WriteHeader(status)
	fmt.Fprint(w, text)
}

// charge reports whether the user has quota left. A spent quota is reset within seconds, so that a
// cache which waits for the reset meets the next outage too.
func (g *github) charge(h http.Header, user string, costs bool) bool {
	const limit = 5000
	g.mu.Lock()
	defer g.mu.Unlock()
	if costs {
		g.used[user]++
	}
	used, reset := min(g.used[user], limit), time.Hour
	if g.is(spent) && !g.secondary {
		used, reset = limit, ttl
	}
	for name, value := range map[string]any{"Limit": limit, "Used": used, "Remaining": limit - used, "Reset": time.Now().Add(reset).Unix(), "Resource": "core"} {
		h.Set("X-RateLimit-"+name, fmt.Sprint(value))
	}
	return used < limit
}

func (g *github) route(h http.Header, r *http.Request, user string) (status int, text string) {
	const pages, pagesPath = 3, "/repositories/1/issues" // links name a repository by its number
	repository, version := g.url+"/repos/team/demo", int(g.version.Load())
	if name, ok := strings.CutPrefix(r.URL.Path, "/users/"); ok {
		return http.StatusOK, fmt.Sprintf(`{"login": %q, "url": %q, "bio": %q}`, name, g.url+r.URL.Path, mark(user, name, version))
	}
	switch r.URL.Path {
	case "/repos/team/demo":
		return http.StatusOK, fmt.Sprintf(`{"id": 1, "full_name": "team/demo", "private": true, "url": %q, "issues_url": "%[1]s/issues{/number}", "description": %q}`,
			repository, mark(user, "repository", version))
	case "/repos/team/demo/issues", pagesPath:
		page, _ := strconv.Atoi(r.URL.Query().Get("page")) // without one, it is the first
		page = max(page, 1)
		link := func(page int, rel string) string {
			return fmt.Sprintf(`<%s%s?page=%d>; rel=%q`, g.url, pagesPath, page, rel)
		}
		var links []string
		if page > 1 {
			links = append(links, link(page-1, "prev"), link(1, "first"))
		}
		if page < pages {
			links = append(links, link(page+1, "next"), link(pages, "last"))
		}
		h.Set("Link", strings.Join(links, ", "))
		return http.StatusOK, fmt.Sprintf(`[{"number": %d, "url": "%s/issues/%[1]d", "title": %[3]q}]`, page, repository, mark(user, fmt.Sprint("issue-", page), version))
	}
	return http.StatusNotFound, `{"message": "Not Found"}`
}
