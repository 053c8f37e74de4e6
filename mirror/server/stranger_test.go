package server_test

import (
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

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

const (
	calledPrivate = "Cache-Control: private, max-age=0"
)

func isStrangers(r *http.Request) bool {
	return strings.Contains(r.UserAgent(), "compatible; edgecache")
}

// A site is a node with a stranger.
type site struct {
	*node
	down  *atomic.Bool
	marks int

	hasGuides atomic.Bool // the application answers for robots.txt and the sitemap
}

// linkedPaths are those to which the front page links, unless a visitor has shown that the application has its own.
var linkedPaths = strings.Fields("/a /live /login /me /logo /chart /report /form /a?token=1 /0 /1 /2 /3 /4 /5 /6 /7 /8 /9 /10 /11")

func linksTo(paths ...string) string {
	return `<a href="` + strings.Join(paths, `"></a><a href="`) + `"></a>`
}

func startSite(t *testing.T, app http.HandlerFunc, changes ...func(*config)) *site {
	var hasFrontPage atomic.Bool
	s := new(site)
	s.node, s.down = startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" && !isStrangers(r) {
			hasFrontPage.Store(true)
		}
		switch {
		case strings.HasPrefix(r.URL.Path, "/mark"):
			answers("", "Content-Type: text/css", calledPrivate, ofFile)(w, r)
		case (r.URL.Path == "/robots.txt" || r.URL.Path == "/sitemap.xml") && !s.hasGuides.Load():
			http.NotFound(w, r)
		case r.URL.Path == "/" && !hasFrontPage.Load():
			answers(linksTo(linkedPaths...), aPage, calledPrivate)(w, r)
		default:
			app(w, r)
		}
	}, slices.Concat([]func(*config){website}, changes, []func(*config){withStranger})...)
	return s
}

func withStranger(c *config) {
	c.mirror.FetchAsStranger = true
	c.mirror.Rules = append(c.mirror.Rules, mirror.Rule{Path: "/mark*", Content: mirror.ContentFile})
}

// view returns when the stranger has done what a request causes. The stranger works in order, so a further file marks that.
func (s *site) view(request string, headers ...string) reply {
	s.t.Helper()
	c := s.dial()
	defer c.Close()
	r := c.send(head(request, headers...)).reply("GET")
	s.marks++
	mark := fmt.Sprint("/mark", s.marks)
	c.send(head("GET "+mark, ann)).reply("GET")
	testkit.Until(s.t, "the stranger has passed the mark", func() bool { return s.visits(mark) > 0 || s.Stats().StrangerBanned })
	return r
}

func (s *site) visits(target string) int {
	return len(slices.DeleteFunc(s.calls(), func(r *http.Request) bool { return r.RequestURI != target || !isStrangers(r) }))
}

func TestOneViewKeepsAPrivatePageOnlyForAnOutage(t *testing.T) {
	for _, says := range []string{calledPrivate, "Cache-Control: no-store|Vary: Cookie, Accept-Language", "Set-Cookie: session=1|" + forAnHour} {
		for _, first := range []string{ann, "Accept-Language: fr"} {
			s := startSite(t, personal(append(strings.Split(says, "|"), aPage)...))
			s.view("GET /a", first)
			for _, who := range []string{ann, "Accept-Language: de"} {
				if r := s.view("GET /a", who); r.hit() || strings.Contains(r.body, "ann") != (who == ann) {
					t.Errorf("%s: while the origin works, %s gets %s", says, who, r)
				}
			}
			seen := s.visits("/a")
			s.down.Store(true)
			for _, who := range []string{ann, "Accept-Language: de", "Accept: text/html", "Sec-Fetch-Dest: empty"} {
				r := s.expectBody("for ", "GET /a", who)
				if !slices.Equal(r.Header["Cache-Control"], []string{"no-store"}) || r.Header["Set-Cookie"] != nil {
					t.Errorf("%s: %s", says, r)
				}
			}
			for _, other := range []string{"Accept: application/json", "Authorization: Basic YTpi"} {
				s.expect(503, "GET /a", other)
			}
			s.expect(503, "GET /unseen")
			want := map[bool]int{true: 1, false: 2}[first == ann] // the copy has yet to learn the size of a user's page
			if unseen := s.visits("/unseen"); seen != want || unseen != 0 {
				t.Errorf("%s: %d and %d visits, want %d and 0", says, seen, unseen, want)
			}
		}
	}
}

func TestAnEntryInTheVisitorsLanguageComesBeforeTheStrangersCopy(t *testing.T) {
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		answers("in "+r.Header.Get("Accept-Language"), aPage, forAnHour, "Vary: Accept-Language")(w, r)
	})
	s.view("GET /a", "Accept-Language: de")
	s.view("GET /a", "Accept-Language: fr")
	s.view("GET /a", "Accept-Language: es", ann)
	s.down.Store(true)
	for language, want := range map[string]string{"de": "in de", "fr": "in fr", "es": "in "} {
		s.expectBody(want, "GET /a", "Accept-Language: "+language)
		s.expectBody(want, "GET /a", "Accept-Language: "+language, ann)
	}
}

func TestTheStrangerRepeatsNothingThatMayHaveAnEffect(t *testing.T) {
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		more := map[string]string{"/report": "Content-Disposition: attachment", "/data": "Content-Type: application/json"}[r.URL.Path]
		answers("page", slices.DeleteFunc([]string{more, aPage, calledPrivate}, func(h string) bool { return h == "" })...)(w, r)
	})
	for _, request := range []string{"POST /form", "GET /report", "GET /data", "GET /login/9f86d081884c7d659a2f", "GET /a?token=1", "GET /vote?id=3", "GET /poll/3/vote/2"} {
		s.view(request, ann)
		if s.view(request, "Cookie: voted=3", "Referer: http://localhost/"); s.visits(strings.Fields(request)[1]) > 0 {
			t.Errorf("%s was repeated", request)
		}
	}
}

func TestANodeThatTheOriginTrustsIsNoStranger(t *testing.T) {
	for name, change := range map[string]func(*mirror.Options){
		"off": func(o *mirror.Options) { o.FetchAsStranger = false }, "strict": func(o *mirror.Options) { o.Strict = true },
		"key": func(o *mirror.Options) { o.Headers = map[string]string{"X-Api-Key": "1"} }, "certificate": func(o *mirror.Options) { o.TLS.Cert = "node.pem" },
	} {
		o := mirror.Options{Website: true, FetchAsStranger: true}
		if change(&o); o.HasStranger() {
			t.Errorf("%s: the node has a stranger", name)
		}
	}
}

func TestWithoutAStrangerA404ThatPassesEndsTheSharedPage(t *testing.T) {
	var removed atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if removed.Load() {
			http.NotFound(w, r)
			return
		}
		answers("the page", aPage, forAnHour)(w, r)
	}, website, func(c *config) { c.mirror.FetchAsStranger = false })
	n.expect(200, "GET /a")
	removed.Store(true)
	n.expect(404, "GET /a", "Range: items=0-9") // only the origin can answer that
	testkit.Until(t, "the page has gone", func() bool { return n.ask("GET /a").StatusCode == http.StatusNotFound })
}

func TestAStrangersCopyHasNothingOfItsSession(t *testing.T) {
	const secret = "c2Vzc2lvbi1vZi1hLXN0cmFuZ2Vy"
	for _, kind := range []string{aPage, "Content-Type: text/javascript", "Content-Type: text/css"} {
		s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
			answers("", kind, "Content-Encoding: gzip", "X-Csrf: "+secret, "Set-Cookie: csrf=s%3A"+secret+".signed; Path=/")(w, r)
			z := gzip.NewWriter(w)
			_, _ = io.WriteString(z, `<input value="`+secret+`">`)
			_ = z.Close()
		})
		s.view("GET /", "Accept-Encoding: gzip")
		s.down.Store(true)
		if r := s.expectBody(`<input value="">`, "GET /"); strings.Contains(r.String(), secret) {
			t.Errorf("%s: %s", kind, r)
		}
	}
}

func TestAStrangersCopyFollowsAnEdit(t *testing.T) {
	var edits atomic.Int32
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			edits.Add(1)
		}
		answers(fmt.Sprint(edits.Load()), aPage, calledPrivate)(w, r)
	})
	s.view("GET /a", ann)
	s.view("POST /a", ann)
	s.view("GET /a", ann)
	s.view("POST /a", ann)
	s.down.Store(true)
	s.expectBody("2", "GET /a")
}

func TestAStrangersCopyFollowsARefusalWithStatus200(t *testing.T) {
	for _, refusal := range []string{"permission denied", "no entry"} { // the second has the size of the page
		for _, says := range []string{calledPrivate, "X-Says: nothing"} {
			for _, visitors := range [][2]string{{ann, ann}, {ann, "Dnt: 1"}, {"Dnt: 1", ann}, {"Dnt: 1", "Dnt: 1"}} {
				var locked atomic.Bool
				s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
					answers(map[bool]string{false: "the text", true: refusal}[locked.Load()], aPage, says)(w, r)
				})
				s.view("GET /a", visitors[0])
				locked.Store(true)
				s.view("GET /a", visitors[1])
				s.down.Store(true)
				s.expectBody(refusal, "GET /a")
			}
		}
	}
}

func TestAUsersViewOutdatesASharedEntry(t *testing.T) {
	var locked atomic.Bool
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		answers(map[bool]string{false: "the text", true: "no entry"}[locked.Load()], aPage, forAnHour, "Vary: Cookie")(w, r)
	})
	s.view("GET /unlinked")
	locked.Store(true)
	s.view("GET /unlinked", ann)
	s.down.Store(true)
	s.expectBody("no entry", "GET /unlinked", ann)
}

func TestTheStrangerRenewsACopyWithItsValidator(t *testing.T) {
	for _, mediaType := range []string{"text/html", "application/json", "text/css"} {
		for validator, condition := range map[string]string{`Etag: "1"`: "If-None-Match", ofFile: "If-Modified-Since"} {
			var bodies atomic.Int32
			s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Header[condition] != nil {
					w.WriteHeader(http.StatusNotModified)
					return
				}
				if isStrangers(r) {
					bodies.Add(1)
				}
				answers("text", "Content-Type: "+mediaType, calledPrivate, validator)(w, r)
			})
			s.view("GET /a", ann)
			s.view("POST /a", ann)
			s.view("POST /a", ann)
			if s.visits("/a") != 3 || bodies.Load() != 1 {
				t.Errorf("%s, %s: %d bodies in %d visits", mediaType, validator, bodies.Load(), s.visits("/a"))
			}
			s.down.Store(true)
			s.expectBody("text", "GET /a", ann)
		}
	}
}

func TestARefusalIsNotCheckedFromTheNodesOwnAddress(t *testing.T) {
	var closed atomic.Bool
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if closed.Load() && r.Header["X-Forwarded-For"] != nil {
			w.WriteHeader(http.StatusForbidden)
		}
		answers("page", aPage)(w, r)
	})
	s.expect(200, "GET /a")
	closed.Store(true)
	s.expect(403, "GET /a")
	s.down.Store(true)
	s.expect(503, "GET /a")
}

func TestAStrangersCopyKeepsToStaleIfError(t *testing.T) {
	s := startSite(t, personal(aPage, calledPrivate), func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "/live", StaleIfError: new(time.Duration)}} })
	s.view("GET /live")
	s.down.Store(true)
	s.expect(503, "GET /live")
}

func TestAPageThatAnybodyWasRefusedDoesNotReturn(t *testing.T) {
	for _, says := range []string{calledPrivate, "X-Says: nothing"} {
		for _, who := range []string{ann, "Accept-Language: fr", "Authorization: Basic YTpi"} {
			for _, status := range []int{404, 410, 403, 302} {
				var ended atomic.Bool
				s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
					if ended.Load() {
						w.Header().Set("Cache-Control", "private")
						w.WriteHeader(status)
					}
					answers("page", aPage, says)(w, r)
				})
				s.view("GET /a", ann)
				s.view("GET /a")
				ended.Store(true)
				s.expect(status, "GET /a", who)
				s.down.Store(true)
				testkit.Until(t, fmt.Sprint(says, who, status, " ends the copies"), func() bool {
					return s.ask("GET /a").StatusCode != 200 && s.ask("GET /a", ann).StatusCode != 200 // the stranger may have kept the redirect
				})
			}
		}
	}
}

func TestOneUsersRedirectLeavesTheStrangersCopy(t *testing.T) {
	var checked atomic.Int32
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header["Cookie"] != nil {
			w.WriteHeader(http.StatusFound)
		} else if isStrangers(r) {
			checked.Add(1)
		}
		answers("form", aPage, calledPrivate)(w, r)
	})
	s.view("GET /login")
	s.expect(302, "GET /login", ann)
	testkit.Until(t, "the check", func() bool { return checked.Load() == 2 })
	s.view("GET /other")
	s.down.Store(true)
	s.expectBody("form", "GET /login")
}

func TestARefusalOfTheStrangerEndsItsCopyAndALimitDoesNot(t *testing.T) {
	page := linksTo("/inside") + strings.Repeat("text ", 1000)
	for _, c := range []struct {
		prefix, who  string
		status, want int
	}{{"/", "Dnt: 1", 403, 503}, {"/", ann, 403, 503}, {"/", "Dnt: 1", 302, 503}, {"/inside", "Dnt: 1", 403, 503}, {"/", "Dnt: 1", 429, 200}} {
		var refuses atomic.Bool
		s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
			if refuses.Load() && isStrangers(r) && strings.HasPrefix(r.URL.Path, c.prefix) {
				w.WriteHeader(c.status)
				return
			}
			answers(page+fmt.Sprint(refuses.Load()), aPage, calledPrivate)(w, r)
		})
		s.view("GET /")
		s.view("GET /inside")
		refuses.Store(true)
		s.view("GET /inside", c.who)
		s.down.Store(true)
		if r, banned := s.expect(c.want, "GET /inside"), s.Stats().StrangerBanned; banned != (c.want == 200) {
			t.Errorf("%+v: %s, banned: %t", c, r, banned)
		}
	}
}

func TestAFileForAllVisitorsIsFetchedOnceMoreAndNotAsAStranger(t *testing.T) {
	s := startSite(t, personal("Content-Type: image/png", forAllVisitors))
	s.view("GET /a", ann)
	testkit.Until(t, "the shared entry", func() bool { return s.ask("GET /a", "Cache-Control: only-if-cached").StatusCode == http.StatusOK })
	if r := s.expectBody("for ", "GET /a", ann); !r.hit() || s.visits("/a") > 0 {
		t.Errorf("%s after %d visits", r, s.visits("/a"))
	}
}

func TestAVisitorGetsTheStrangersCopyFromASilentOrigin(t *testing.T) {
	for _, who := range []string{ann, "Accept: */*", "Accept: text/html", ann + "|Sec-Fetch-Dest: style"} { // the last two fetch
		t.Run(who, func(t *testing.T) {
			testkit.Costly(t)
			t.Parallel()
			var silent atomic.Bool
			s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
				if silent.Load() {
					<-t.Context().Done()
				}
				personal(aPage, calledPrivate)(w, r)
			}, func(c *config) { c.mirror.Timeout = time.Hour })
			s.view("GET /a", "Accept: */*")
			silent.Store(true)
			s.expectBody("for ", "GET /a", strings.Split(who, "|")...)
		})
	}
}

func TestOnlyTheFirstVisitorWaitsLongForASilentOrigin(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	var silent atomic.Bool
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header["Cookie"] != nil {
			<-time.After(mirror.LeastFallbackTimeout / 2)
		} else if silent.Load() {
			<-t.Context().Done()
		}
		personal(aPage, calledPrivate)(w, r)
	}, func(c *config) { c.mirror.Timeout = time.Hour })
	s.view("GET /a")
	silent.Store(true)
	testkit.Until(t, "the copy overtakes a user's page", func() bool {
		s.expectBody("for ", "GET /a")
		return s.ask("GET /a", ann).body == "for "
	})
	silent.Store(false)
	testkit.Until(t, "the user's slow page, although no visitor has come", func() bool { return s.ask("GET /a", ann).body != "for " })
}

func TestNobodyGetsWhatWasMadeForAnotherVisitor(t *testing.T) {
	for seed, header := range []string{"X-Forwarded-For", "X-Real-Ip", "Cf-Connecting-Ip", "X-Visitor"} {
		if leak := findLeak(t, seed, header, func(_, _ http.Header) {}); leak != "" {
			t.Errorf("seed %d: %s", seed, leak)
		}
	}
}

func TestTheSearchForLeaksFindsPlantedFaults(t *testing.T) {
	for name, fault := range map[string]func(request, response http.Header){
		"has a visitor's cookie": func(request, _ http.Header) { request.Set("Cookie", "ann") },
		"has a proxy's user":     func(request, _ http.Header) { request.Set("X-Forwarded-User", "bob") },
		"lacks its address":      func(request, _ http.Header) { request.Del("X-Visitor") },
		"overlooks its session":  func(_, response http.Header) { response.Del("Set-Cookie") },
	} {
		if findLeak(t, 0, "X-Visitor", fault) == "" {
			t.Errorf("no leak is found although the stranger %s", name)
		}
	}
}

// findLeak makes random views, and returns the first that has got something of another visitor, or "". The application shows each visitor
// what tells them apart, and takes a missing address in header for one of its own network. fault may change the stranger's exchanges.
func findLeak(t *testing.T, seed int, header string, fault func(request, response http.Header)) string {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	s := startSite(t, func(w http.ResponseWriter, r *http.Request) {
		session := fmt.Sprintf("%032x", rand.Uint64())
		if w.Header().Set("Set-Cookie", "s="+session); isStrangers(r) {
			fault(r.Header, w.Header())
		}
		address, who := r.Header.Get(header), r.Header.Get("Cookie")+r.Header.Get("X-Forwarded-User")+r.Header.Get("X-Team")
		if address == "" || strings.HasPrefix(address, "10.") {
			who += " inside"
		}
		answers(session+"|"+who, aPage, calledPrivate)(w, r)
	}, func(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} })
	copies := 0
	for range 60 {
		request := fmt.Sprint("GET /", random.IntN(12))
		lines := []string{header + ": " + []string{"10.0.0.7", "203.0.113.9"}[random.IntN(2)],
			[]string{"Cookie: ann", "X-Forwarded-User: bob", "X-Team: red", "Dnt: 1"}[random.IntN(4)]}
		if s.down.Store(random.IntN(3) == 0); !s.down.Load() {
			if r := s.view(request, lines...); r.StatusCode != 200 || r.Header["Set-Cookie"] == nil {
				t.Fatalf("seed %d: %q gets %s from an origin that works", seed, lines, r)
			}
		} else if r := s.ask(request, lines...); r.StatusCode == 200 {
			if copies++; r.body != "|" || r.Header["Set-Cookie"] != nil {
				return fmt.Sprintf("%q gets %s", lines, r)
			}
		}
	}
	if copies == 0 {
		t.Errorf("seed %d: no copy was served", seed)
	}
	return ""
}

func TestTheStrangerDoesNotGoPastAGuardThatNamesTheUser(t *testing.T) {
	for header, hasCopy := range map[string]bool{"X-User": false, "X-Forwarded-User": false, "X-Team": false, "X-Request-Id": false, "X-Named": true} {
		guard := cacheable(func(guest) *web.Response { return admit(0, header+": bob") })
		s := startSite(t, answers("all invoices", aPage, calledPrivate), guard.on("api"), func(c *config) { c.mirror.Forward = append(c.mirror.Forward, "X-Named") })
		s.expect(200, "GET /")
		if hasCopy {
			testkit.Until(t, "the stranger's visit", func() bool { return s.ask("GET /").StatusCode == 200 && s.visits("/") > 0 })
			continue
		}
		s.expect(200, "GET /")
		s.down.Store(true)
		if s.expect(503, "GET /"); s.visits("/") > 0 {
			t.Errorf("%s: the stranger has asked", header)
		}
	}
}
