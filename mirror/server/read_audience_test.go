package server_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

const (
	fromOffice  = "X-Forwarded-For: 10.0.0.11"
	fromOutside = "X-Forwarded-For: 203.0.113.9"
	fromAfar    = "X-Forwarded-For: 198.51.100.7"
)

func behindBalancer(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} }

// forOffice returns an origin that refuses every address but the office's.
func forOffice(header string, origin http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get(header), "10.0.0.11") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		origin(w, r)
	}
}

// revalidated is answers for an origin that heeds If-None-Match.
func revalidated(body string, headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") == `"1"` {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		answers(body, append([]string{`Etag: "1"`}, headers...)...)(w, r)
	}
}

var packagesByProfile = map[string]string{"npm": "/a/-/a-1.tgz", "pip": "/files/a-1.whl", "maven": "/com/a/1/a-1.jar", "helm": "/a-1.tgz", "go": "/a/@v/v1.zip",
	"cargo": "/crates/a/a-1.crate", "nuget": "/a/1/a.1.nupkg", "apt": "/pool/a_1.deb", "models": "/a/b/resolve/main/c", "downloads": "/a-1.tgz"}

func TestWhatIsNotShareableStaysWithItsAddress(t *testing.T) {
	for _, profile := range []string{"", "api", "npm", "maven", "downloads"} {
		for header, form := range map[string]string{"X-Forwarded-For": "%s", "X-Real-Ip": "%s", "Forwarded": "for=%s;proto=https"} {
			from := func(address string) string { return header + ": " + fmt.Sprintf(form, address) }
			n, down := startFailing(t, forOffice(header, revalidated("pay", ofFile)), withProfile(profile), behindBalancer)
			request := "GET /com/a/1/a-1.jar"
			if r := n.expectBody("pay", request, from("10.0.0.11")); r.Header["Vary"] != nil {
				t.Errorf("the origin has sent no Vary: %s", r)
			}
			down.Store(true)
			n.expect(503, request, from("203.0.113.9"))
			n.expect(503, request)
			n.expectBody("pay", request, from("10.0.0.11"))
			down.Store(false)
			n.expectBody("pay", request, from("10.0.0.11"))
			n.expect(403, request, from("203.0.113.9"))
		}
	}
}

func TestTheOriginOrTheOperatorLetsAddressesShare(t *testing.T) {
	for says, change := range map[string]func(*config){
		forAnHour:     func(*config) {},
		"X-Has: ttl":  withTTL(mirror.LeastFallbackTimeout),
		"X-Has: name": func(c *config) { c.mirror.Forward = []string{"X-Forwarded-For"} },
	} {
		n, down := startFailing(t, answers("a", says), change, behindBalancer)
		n.expectBody("a", "GET /a", fromOffice)
		down.Store(true)
		n.expectBody("a", "GET /a", fromOutside)
	}
}

func TestNoProfileGivesAwayAPrivatePackageOrThatOfATenant(t *testing.T) {
	for profile, path := range packagesByProfile {
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.RawQuery == "office" {
				forOffice("X-Forwarded-For", answers("of the office", "Cache-Control: private, no-store", ofFile))(w, r)
			} else {
				answers("of "+r.Header.Get("X-Tenant-Id"), "Content-Type: application/zip")(w, r)
			}
		}, withProfile(profile), behindBalancer)
		for outage, refusal := range []int{403, 503} {
			down.Store(false)
			n.expectBody("of the office", "GET "+path+"?office", fromOffice)
			down.Store(outage == 1)
			n.expect(refusal, "GET "+path+"?office", []string{fromOutside, fromAfar}[outage])
			n.expectBody("of red", "GET "+path, "X-Tenant-Id: red")
			n.expectBody("of blue", "GET "+path, "X-Tenant-Id: blue")
		}
	}
}

func TestTheNodeRepeatsNoClientsRequest(t *testing.T) {
	for profile, path := range packagesByProfile {
		n := start(t, forOffice("X-Forwarded-For", answers("code", "Cache-Control: private", ofFile)), withProfile(profile), behindBalancer)
		n.expectBody("code", "GET "+path, fromOffice)
		n.expectBody("code", "GET "+path, fromOffice, bearer("ann"))
		n.expect(403, "GET "+path, fromOutside)
		n.expect(403, "GET "+path, fromOutside, bearer("ann"))
		n.expectBody("code", "GET "+path, fromOffice)
		var senders []string
		for _, call := range n.calls() {
			senders = append(senders, call.Header.Get("X-Forwarded-For"))
		}
		if got := strings.Join(senders, " "); got != "10.0.0.11 10.0.0.11 203.0.113.9 203.0.113.9 10.0.0.11" {
			t.Errorf("%s: the origin was asked for %s", profile, got)
		}
	}
}

func TestAPackageWithoutALifetimeStaysWithItsAddress(t *testing.T) {
	for profile, path := range packagesByProfile {
		n, down := startFailing(t, revalidated("code", "Cache-Control: private, max-age=0", ofFile), withProfile(profile), behindBalancer)
		n.expectBody("code", "GET "+path, fromOffice)
		n.expectBody("code", "GET "+path)
		down.Store(true)
		n.expect(503, "GET "+path, fromAfar)
		n.expectBody("code", "GET "+path, fromOffice)
		n.expectBody("code", "GET "+path)
	}
}

func TestARefusalLeavesOtherAddressesTheirEntries(t *testing.T) {
	for _, refusal := range []int{401, 403, 404, 410} {
		for _, vary := range []string{"X-Has: no Vary", "Vary: User-Agent"} {
			var closed atomic.Bool
			n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
				if closed.Load() && r.Header.Get("X-Forwarded-For") != "10.0.0.11" {
					w.WriteHeader(refusal)
				}
				answers("code", vary)(w, r)
			}, withProfile("helm"), behindBalancer)
			n.expectBody("code", "GET /a.tgz", fromOffice, "User-Agent: helm")
			n.expectBody("code", "GET /a.tgz", fromOutside, "User-Agent: helm")
			closed.Store(true)
			n.expect(refusal, "GET /a.tgz", fromAfar, "User-Agent: curl")
			n.expect(refusal, "GET /a.tgz", fromOutside, "User-Agent: curl")
			down.Store(true)
			testkit.Until(t, "the refused address has no entry", func() bool {
				return n.ask("GET /a.tgz", fromOutside, "User-Agent: helm").StatusCode != http.StatusOK
			})
			n.expectBody("code", "GET /a.tgz", fromOffice, "User-Agent: helm")
		}
	}
}

func TestTheRefusalOfTheFirstAddressLeavesTheSecondItsEntry(t *testing.T) {
	var closed atomic.Bool
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if closed.Load() && r.Header.Get("X-Forwarded-For") != "10.0.0.11" {
			w.WriteHeader(http.StatusForbidden)
		}
		answers("code")(w, r)
	}, withProfile("helm"), behindBalancer, withDisk)
	n.expectBody("code", "GET /a.tgz", fromOutside)
	n.expectBody("code", "GET /a.tgz", fromOffice)
	closed.Store(true)
	n.expect(403, "GET /a.tgz", fromOutside)
	down.Store(true)
	n.expect(503, "GET /a.tgz", fromOutside)
	n.expectBody("code", "GET /a.tgz", fromOffice)
}

func TestARefusalEndsWhatIsSharedInAllFormats(t *testing.T) {
	var closed atomic.Bool
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if closed.Load() && r.Header.Get("X-Forwarded-For") != "10.0.0.11" {
			w.WriteHeader(http.StatusForbidden)
		}
		answers("code", forAnHour)(w, r)
	}, behindBalancer)
	n.expectBody("code", "GET /a", fromOffice, "Accept: text/plain")
	closed.Store(true)
	n.expect(403, "GET /a", fromOutside, "Accept: */*")
	down.Store(true)
	testkit.Until(t, "the shared entry has gone", func() bool {
		return n.ask("GET /a", fromAfar, "Accept: text/plain").StatusCode != http.StatusOK
	})
}

func TestAListStaysWithTheAddressForWhichItWasMade(t *testing.T) {
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header["If-Modified-Since"] != nil {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		answers("for "+r.Header.Get("X-Forwarded-For"), ofFile)(w, r)
	}, withProfile("npm"), behindBalancer)
	n.expectBody("for 10.0.0.11", "GET /a", fromOffice)
	n.expectBody("for 203.0.113.9", "GET /a", fromOutside)
	down.Store(true)
	n.expect(503, "GET /a", fromAfar)
	n.expectBody("for 10.0.0.11", "GET /a", fromOffice)
	n.expectBody("for 203.0.113.9", "GET /a", fromOutside)
}

func TestEntriesFollowATokenToAnyAddressButNoCookie(t *testing.T) {
	for credential, want := range map[string]int{bearer("ann"): 200, "X-Api-Key: ann": 200, "Cookie: consent=no": 503} {
		n, down := startFailing(t, answers("orders", "Cache-Control: private, max-age=0"), withProfile("api"), behindBalancer)
		n.expectBody("orders", "GET /a", credential, fromOffice)
		down.Store(true)
		n.expect(want, "GET /a", credential, fromOutside)
		n.expect(503, "GET /a", bearer("bob"), fromOffice)
	}
}

func TestNoWindowForStaleAnswersMakesAResponseShareable(t *testing.T) {
	grace := func(c *config) { c.mirror.StaleWhileRevalidate = new(6 * time.Hour) }
	for _, profile := range []string{"", "api", "site"} {
		for says, change := range map[string]func(*config){
			"X-Says: nothing":                                      grace,
			"Cache-Control: no-cache":                              grace,
			"Cache-Control: max-age=0, must-revalidate":            grace,
			"Cache-Control: max-age=0, stale-while-revalidate=600": func(*config) {},
		} {
			n := start(t, forOffice("X-Forwarded-For", answers("pay", says, aPage, ofFile)), withProfile(profile), change, behindBalancer)
			n.expectBody("pay", "GET /a", fromOffice)
			n.expect(403, "GET /a", fromOutside)
		}
	}
}

func TestAProfileNeverOverrulesAWorkingOrigin(t *testing.T) {
	for profile, path := range packagesByProfile {
		for _, says := range []string{"no-cache", "max-age=0", "private", "no-store", "must-revalidate"} {
			n, say := startSaying(t, withProfile(profile))
			for _, build := range []string{"build 1", "build 2"} {
				say(utterance{200, "Cache-Control: " + says, build})
				n.expectBody(build, "GET "+path)
			}
			say(utterance{status: 404})
			n.expect(404, "GET "+path)
		}
	}
}

func TestWhatNeverChangesNeedsNoAsking(t *testing.T) {
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("code")))
	for _, c := range []struct {
		profile, path, says string
		hit                 bool
	}{
		{"go", "/a/@v/v1.zip", "X-Says: nothing", false},
		{"helm", "/a-1.tgz", "X-Says: nothing", false},
		{"images", "/v2/a/blobs/sha256:" + sum, "Cache-Control: no-store", true},
		{"apt", "/dists/a/by-hash/SHA256/" + sum, "Cache-Control: no-cache", true},
		{"git", "/a.git/info/lfs/objects/" + sum, "Cache-Control: private", true},
	} {
		n := start(t, answers("code", c.says), withProfile(c.profile), func(c *config) { c.mirror.Credentials = mirror.CredentialsPrivate })
		for _, credential := range [][]string{nil, {"X-Api-Key: ann"}} {
			n.expectBody("code", "GET "+c.path, credential...)
			if r := n.expectBody("code", "GET "+c.path, credential...); r.hit() != (c.hit && credential == nil) {
				t.Errorf("%+v, %q: %s", c, credential, r)
			}
		}
	}
}

func TestATicketIsNeverServedAgain(t *testing.T) {
	for _, c := range []struct{ profile, says string }{
		{"", "no-cache"}, {"", "must-revalidate"}, {"api", "no-cache, must-revalidate"}, {"downloads", "private, no-store"}, {"git", "private"},
	} {
		var issued atomic.Int32
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			body, headers := "same", []string{"Cache-Control: " + c.says}
			switch r.URL.Path {
			case "/ticket.zip":
				body = fmt.Sprint(issued.Add(1))
				headers = append(headers, `Etag: "`+body+`"`, "Last-Modified: "+time.Now().UTC().Format(http.TimeFormat))
			case "/dated":
				headers = append(headers, ofFile)
			}
			answers(body, headers...)(w, r)
		}, withProfile(c.profile))
		for _, path := range []string{"/ticket.zip", "/ticket.zip", "/once", "/twice", "/twice", "/dated"} {
			n.expect(200, "GET "+path)
		}
		n.expect(504, "GET /ticket.zip", "Cache-Control: only-if-cached")
		down.Store(true)
		for path, status := range map[string]int{"/ticket.zip": 503, "/once": 503, "/twice": 200, "/dated": 200} {
			if r := n.ask("GET " + path); r.StatusCode != status {
				t.Errorf("%+v, %s: %s", c, path, r)
			}
		}
	}
}

func TestACredentialsOwnTicketOutlastsAnOutage(t *testing.T) {
	n, down := startFailing(t, answers("mine", "Cache-Control: private, no-cache"), withProfile("api"))
	n.expectBody("mine", "GET /a", bearer("ann"))
	down.Store(true)
	n.expectBody("mine", "GET /a", bearer("ann"))
}

func TestASiteOnlyRevalidatesWhatIsNotShareable(t *testing.T) {
	n, down := startFailing(t, forOffice("X-Forwarded-For", revalidated("pay", aPage, ofFile)), withProfile("site"), behindBalancer, withDisk)
	n.expectBody("pay", "GET /internal", fromOffice)
	if r := n.expectBody("pay", "GET /internal", fromOffice); !strings.Contains(r.how(), "fwd-status=304") {
		t.Errorf("the second view: %s", r)
	}
	n.expect(504, "GET /internal", fromOutside, "Cache-Control: only-if-cached")
	down.Store(true)
	n.expect(503, "GET /internal", fromOutside)
	n.expect(503, "GET /internal", fromOutside, ann)
}

func TestAHitOfOneAddressAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	if runtime.GOOS != "linux" {
		t.Skip("sockets allocate differently on each system")
	}
	n := start(t, answers(endOfBody, "Cache-Control: private, max-age=3600"), withProfile("api"), behindBalancer)
	c, least := n.dial(), ^uint64(0)
	for range 40 {
		least = min(least, n.costOf(c, head("GET /a", bearer("ann"), fromOffice)).allocations)
	}
	if least > 0 || len(n.calls()) > 1 {
		t.Errorf("%d allocations, %d calls", least, len(n.calls()))
	}
}

func TestAPackageFetchedInItsFirstSecondCostsOneMoreBody(t *testing.T) {
	var bodies atomic.Int32
	published := time.Now().UTC().Add(-time.Second)
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header["If-Modified-Since"] != nil {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		sent := published.Add(time.Duration(bodies.Add(1)-1) * time.Second)
		answers("code", "Cache-Control: private", "Last-Modified: "+published.Format(http.TimeFormat), "Date: "+sent.Format(http.TimeFormat))(w, r)
	}, withProfile("go"))
	for range 4 {
		n.expectBody("code", "GET /a/@v/v1.zip")
	}
	if bodies.Load() != 2 {
		t.Errorf("the origin has sent %d bodies", bodies.Load())
	}
}
