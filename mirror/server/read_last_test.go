package server_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func forPackages(c *config) {
	c.mirror.Forward = []string{"*"}
	c.mirror.Rules = []mirror.Rule{
		{Path: "/own/*", Content: mirror.ContentNone},
		{Path: "/v1/*", TTL: new(time.Hour), Content: mirror.ContentFile},
		{Path: "*.tgz", Content: mirror.ContentFile},
		{Path: "*", Content: mirror.ContentIndex},
	}
}

// An utterance is a response whose headers have | between them.
type utterance struct {
	status        int
	headers, body string
}

var unavailable = utterance{status: 503}

// startSaying starts a node whose origin answers with what say has got last.
func startSaying(t *testing.T, changes ...func(*config)) (n *node, say func(utterance)) {
	var next atomic.Pointer[utterance]
	return start(t, func(w http.ResponseWriter, _ *http.Request) {
		u := next.Load()
		for line := range strings.SplitSeq(u.headers, "|") {
			if name, value, ok := strings.Cut(line, ": "); ok {
				w.Header().Add(name, value)
			}
		}
		w.WriteHeader(u.status)
		io.WriteString(w, u.body)
	}, changes...), func(u utterance) { next.Store(&u) }
}

func TestContentOutlastsAnOutageWhateverItsHeadersSay(t *testing.T) {
	for _, said := range []string{"Cache-Control: private, max-age=600", "Cache-Control: no-store", "Cache-Control: max-age=600|Set-Cookie: s=1"} {
		n, say := startSaying(t, forPackages)
		for _, version := range []string{"1", "2"} {
			say(utterance{200, said, version})
			if r := n.expect(200, "GET /list"); r.body != version || r.Header["Set-Cookie"] != nil {
				t.Errorf("%s: while the origin works: %s", said, r)
			}
			if strings.Contains(said, "private") { // no TTL overrules that
				n.expectBody(version, "GET /v1/a.tgz")
			} else {
				n.expectBody("1", "GET /v1/a.tgz")
			}
		}
		if r := n.ask("GET /list", "User-Agent: Mozilla/5.0"); strings.Contains(said, "Cookie") && r.Header["Set-Cookie"] == nil {
			t.Errorf("a browser gets %s", r)
		}
		say(utterance{404, said, "none"})
		n.expect(404, "GET /other")
		say(unavailable)
		n.expect(404, "GET /other")
		if r := n.expect(200, "GET /list"); r.body != "2" || r.Header["Set-Cookie"] != nil || !slices.Contains(r.Header["Cache-Control"], "no-store") {
			t.Errorf("%s: in the outage: %s", said, r)
		}
	}
}

func TestNoGlobMakesContentOfWhatIsMadeForOneCaller(t *testing.T) {
	const private, random = "Cache-Control: private|", "0123456789abcdef0123456789abcdef"
	n, say := startSaying(t, forPackages)
	for target, u := range map[string]utterance{
		"/own/a":                 {200, private, "a"},
		"/a.tgz?token=" + random: {200, private, "a"},
		"/guest":                 {200, private + "Content-Type: application/json", `{"access_token": "` + random + `"}`},
		"/form/":                 {200, private, `<html><input name="_csrf" value="a">`},
		"/echo/":                 {200, "Set-Cookie: s=" + random, "<html>" + random},
		"/signed/":               {200, private, `<a href="/a.whl?X-Amz-Signature=` + random + `">`},
		"/moved":                 {301, private + "Location: /a?token=" + random, ""},
	} {
		say(u)
		n.expect(u.status, "GET "+target)
		say(unavailable)
		n.expect(503, "GET "+target)
	}
}

func TestAGoodCopyDoesNotGiveWayToASuspectResponse(t *testing.T) {
	const html, json, page = "Content-Type: text/html", "Content-Type: application/json", "<!DOCTYPE html><p>Back soon"
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	io.WriteString(z, page)
	z.Close()
	for _, row := range []struct {
		name, target string
		utterance
		during, after string
	}{
		{"a page for a package", "/a.tgz", utterance{200, html + "|Cache-Control: private", page}, "200 good", "200 good"},
		{"a page with the package's type", "/a.tgz", utterance{200, "Content-Type: application/gzip", page + strings.Repeat(" ", 1<<16)}, "200 good", "200 good"},
		{"a packed page", "/a.tgz", utterance{200, html + "|Content-Encoding: gzip", packed.String()}, "200 good", "200 good"},
		{"a page without markup", "/a.tgz", utterance{200, html, "Back soon"}, "200 good", "200 good"},
		{"an empty package", "/a.tgz", utterance{200, "", ""}, "200 good", "200 good"},
		{"a package that is called HTML", "/a.tgz", utterance{200, html, "PK\x03\x04"}, "200 PK\x03\x04", "200 PK\x03\x04"},
		{"a page for a list", "/a", utterance{200, html + `|Etag: "1"`, page}, "200 " + page, "200 good"},
		{"a text for a list", "/a", utterance{200, "", "soon"}, "200 soon", "200 good"},
		{"an empty list", "/a", utterance{200, json, ""}, "200 ", "200 good"},
		{"a new type with a validator", "/a", utterance{200, `Etag: "2"`, "new"}, "200 new", "200 new"},
		{"a bad request", "/a", utterance{400, "Cache-Control: private", "bad"}, "400 bad", "200 good"},
		{"a wrong method", "/a", utterance{405, "", "bad"}, "405 bad", "200 good"},
		{"a spent quota", "/own/a", utterance{403, json, `{"message":"You have exceeded a secondary rate limit."}`}, "200 good", "200 good"},
		{"a refusal", "/a", utterance{403, json, "{}"}, "403 {}", "503 "},
		{"a ban", "/a", utterance{451, "", "no"}, "451 no", "503 "},
		{"a login", "/a", utterance{302, "Location: http://127.0.0.1:1/login", ""}, "302 ", "503 "},
		{"a removal", "/a.tgz", utterance{404, "Cache-Control: private", "gone"}, "404 gone", "404 gone"},
		{"a bad request without the rule", "/own/a", utterance{400, "", "bad"}, "400 bad", "200 good"},
	} {
		n, say := startSaying(t, forPackages)
		read := func(u utterance) string {
			say(u)
			r := n.ask("GET " + row.target)
			return fmt.Sprint(r.StatusCode, " ", r.body)
		}
		read(utterance{200, json, "good"})
		if during, after := read(row.utterance), read(unavailable); during != row.during || after != row.after {
			t.Errorf("%s: %.40q, and in an outage %.40q; want %q and %q", row.name, during, after, row.during, row.after)
		}
	}
}

func TestASuspectFirstResponseGoesToItsClientAndIsNotStored(t *testing.T) {
	const page = "<html>Back soon"
	for _, target := range []string{"GET /v1/a.tgz", "GET /v1/SHA256SUMS", "GET /index.json"} {
		n, say := startSaying(t, forPackages)
		say(utterance{200, "", page})
		n.expectBody(page, target)
		say(unavailable)
		n.expect(503, target)
		say(utterance{200, "", "good"})
		n.expectBody("good", target)
		say(unavailable)
		n.expectBody("good", target)
	}
}

func TestANoticeDoesNotReplaceThePageOfAPythonProject(t *testing.T) {
	const asPip, listed, emptied = "Accept: application/vnd.pypi.simple.v1+json, text/html", `<html><a href="a-1.whl">1</a>`, "<html><h1>Links for a</h1>"
	for next, want := range map[string]string{"<html><h1>Back in a minute</h1>": listed, emptied: emptied, "<html></html>": "<html></html>"} {
		n, say := startSaying(t, forPackages)
		for _, page := range []string{listed, next} {
			say(utterance{200, "", page})
			n.expectBody(page, "GET /simple/a/", asPip)
		}
		say(unavailable)
		n.expectBody(want, "GET /simple/a/", asPip)
	}
}

func TestTheStateBeforeAPushIsServedOnlyInAnOutage(t *testing.T) {
	n, down := startFailing(t, gitea(), forGit, func(c *config) { c.mirror.Rules[0].Content = mirror.ContentHistory })
	for pushes := range 2 {
		n.expectBody(fmt.Sprint(pushes), "GET /a/info/refs")
		n.submit("POST /a/git-receive-pack", "pack")
	}
	down.Store(true)
	n.expectBody("1", "GET /a/info/refs")
}

func TestABatchOfLFSIsFoundWhateverTheOrderOfItsAdapters(t *testing.T) {
	n, down := startFailing(t, answers("{}"), forGit, func(c *config) { c.mirror.Rules[0].Content = mirror.ContentHistory })
	for _, adapters := range []string{`"ssh","lfs-standalone-file","basic"`, `"basic","ssh","lfs-standalone-file"`} {
		if r := n.submit("POST /a/info/lfs/objects/batch", `{"operation":"download","transfers":[`+adapters+`]}`); r.StatusCode != 200 {
			t.Errorf("%s: %s", adapters, r)
		}
		down.Store(true)
	}
}

func TestContentIsKeptAtTheEndOfARedirectWithNoStore(t *testing.T) {
	files := testkit.NewServer(t, answers("weights"))
	n, say := startSaying(t, forPackages, func(c *config) { c.mirror.Hosts = []string{files.URL} })
	for _, u := range []utterance{{302, "Cache-Control: no-store|Location: " + files.URL + "/a?Signature=1", ""}, unavailable} {
		say(u)
		n.expectBody("weights", "GET /a.tgz")
	}
}

func TestPrivateContentIsStoredAfterAFarRange(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "private")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("the package"))
	}, forPackages)
	n.expect(206, "GET /v1/a.tgz", "Range: bytes=-7")
	testkit.Until(t, "the copy", func() bool { return n.ask("GET /v1/a.tgz", "Cache-Control: only-if-cached").body == "the package" })
}

func TestA404FromBeforeAPurgeOfTagsIsNotServedInAnOutage(t *testing.T) {
	n, say := startSaying(t, func(c *config) { c.http.Tokens = []httpd.Token{token("cms", "read", "invalidate")} })
	say(utterance{status: 404})
	n.expect(404, "GET /before", bearer("cms"))
	n.expect(200, "PURGE /", "Surrogate-Key: news", bearer("cms"))
	n.expect(404, "GET /after", bearer("cms"))
	say(unavailable)
	n.expect(503, "GET /before", bearer("cms"))
	n.expect(404, "GET /after", bearer("cms"))
}

// The origin tells its users by a login, a cookie, or a header that the node does not know.
func TestALastCopyGoesOnlyToThoseWhoCouldFetchIt(t *testing.T) {
	users := []string{"Dnt: 1", "Authorization: a", "Authorization: b", "Cookie: c", "X-Badge: d", "X-Badge: e", "X-Desk: f"}
	marks := []string{"Cache-Control: private, max-age=600", "Set-Cookie: s=1", "Cache-Control: private, no-store"}
	for seed := range uint64(6) {
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			h := r.Header
			answers("for "+h.Get("Authorization")+h.Get("Cookie")+h.Get("X-Badge")+h.Get("X-Desk"), marks[seed%3])(w, r)
		}, forPackages, func(c *config) {
			c.mirror.Credentials = []string{mirror.CredentialsPass, mirror.CredentialsPrivate}[seed%2]
		})
		random, copies := rand.New(rand.NewPCG(seed, 0)), 0
		for step := range 160 {
			down.Store(step >= 100)
			user := users[random.IntN(len(users))]
			r := n.ask(fmt.Sprintf([]string{"GET /%d", "GET /v1/%d.tgz"}[random.IntN(2)], random.IntN(4)), user)
			if r.StatusCode == 200 && r.body != "for " && r.body != "for "+user[len(user)-1:] {
				t.Fatalf("seed %d, step %d: %s gets %s", seed, step, user, r)
			}
			if r.StatusCode == 200 && down.Load() {
				copies++
			}
		}
		if copies == 0 {
			t.Errorf("seed %d: nothing was served in the outage", seed)
		}
	}
}

func TestAnOutageServesTheNewestIndexOfAnyAgent(t *testing.T) {
	for _, row := range []struct {
		path, vary string
		inOutage   int
	}{{"/simple/a/", "User-Agent", 200}, {"/simple/a/", "User-Agent, Accept-Language", 503}, {"/latest.tgz", "User-Agent", 503}} {
		n, say := startSaying(t, forPackages)
		for _, agent := range []string{"first", "second"} {
			say(utterance{200, "Cache-Control: max-age=3600|Content-Type: text/plain|Vary: " + row.vary, "for the " + agent})
			n.expectBody("for the "+agent, "GET "+row.path, "User-Agent: "+agent)
		}
		say(unavailable)
		if r := n.expect(row.inOutage, "GET "+row.path, "User-Agent: third"); row.inOutage == 200 && r.body != "for the second" {
			t.Errorf("%v: %s", row, r)
		}
	}
}
