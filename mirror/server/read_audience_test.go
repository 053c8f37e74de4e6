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

func TestAPackageThatAnOutsiderGetsOutlastsAnOutageForAllAddresses(t *testing.T) {
	const private = "Cache-Control: private, max-age=0"
	for profile, path := range packagesByProfile {
		for validated, origin := range map[bool]http.HandlerFunc{true: revalidated("code", private, ofFile), false: answers("code", private, ofFile)} {
			n, down := startFailing(t, origin, withProfile(profile), behindBalancer)
			n.expectBody("code", "GET "+path, fromOffice)
			if call := n.lastCall(); call.Header.Get("X-Forwarded-For") != mirror.StrangersAddress || validated && call.Header["If-None-Match"] == nil {
				t.Errorf("%s: the outsider has sent %v", profile, call.Header)
			}
			if n.expectBody("code", "GET "+path, fromOutside); len(n.calls()) != 3 {
				t.Errorf("%s: %d calls for two clients and one outsider", profile, len(n.calls()))
			}
			down.Store(true)
			n.expectBody("code", "GET "+path, fromAfar)
			n.expectBody("code", "GET "+path)
		}
	}
}

func TestAnOutsidersRefusalLeavesTheOfficeItsPackage(t *testing.T) {
	var checks atomic.Int32
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/mark.tgz" && r.Header.Get("X-Forwarded-For") == mirror.StrangersAddress {
			checks.Add(1)
		}
		if r.URL.Path == "/mark.tgz" && checks.Load() <= 1 && r.Header.Get("X-Forwarded-For") != "203.0.113.9" {
			answers("public")(w, r)
			return
		}
		forOffice("X-Forwarded-For", answers("code"))(w, r)
	}, withProfile("helm"), behindBalancer)
	n.expectBody("code", "GET /a.tgz", fromOffice)
	n.expectBody("public", "GET /mark.tgz", fromOffice)
	n.expect(403, "GET /a.tgz", fromOutside)
	n.expect(403, "GET /mark.tgz", fromOutside) // a later implicit purge, which does end its copy
	testkit.Until(t, "the check of the public package", func() bool { return checks.Load() > 1 })
	down.Store(true)
	n.expectBody("code", "GET /a.tgz", fromOffice)
	n.expect(503, "GET /a.tgz", fromAfar)
}

func TestAListThatDiffersForAnOutsiderIsNotShared(t *testing.T) {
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

func TestAPackageThatWasFetchedWithoutAnAddressComesToBeShared(t *testing.T) {
	n, down := startFailing(t, revalidated("code"), withProfile("helm"))
	n.expectBody("code", "GET /a.tgz")
	n.expectBody("code", "GET /a.tgz", "X-Real-Ip: 10.0.0.11")
	down.Store(true)
	n.expectBody("code", "GET /a.tgz", "X-Real-Ip: 203.0.113.9")
}

func TestAPackageThatIsWarmedPastTheBalancerOutlastsAnOutageForItsClients(t *testing.T) {
	n, down := startFailing(t, revalidated("code"), withProfile("helm"), behindBalancer)
	n.setup.TrustsProxies = true
	n.Move(n.setup)
	n.expectBody("code", "GET /a.tgz")
	down.Store(true)
	n.expectBody("code", "GET /a.tgz", fromOutside)
}

func TestARefusalIsCheckedWithAnOutsidersAddress(t *testing.T) {
	var closed atomic.Bool
	n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
		if from := r.Header.Get("X-Forwarded-For"); closed.Load() && from != "" && from != "10.0.0.11" { // the origin trusts the node's own address
			w.WriteHeader(http.StatusForbidden)
		}
		answers("code")(w, r)
	}, withProfile("helm"), behindBalancer)
	n.expectBody("code", "GET /a.tgz", fromOffice)
	closed.Store(true)
	n.expect(403, "GET /a.tgz", fromOutside)
	down.Store(true)
	if r := n.ask("GET /a.tgz", fromAfar); r.StatusCode == http.StatusOK {
		t.Errorf("another outsider gets %s", r)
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
		{"go", "/a/@v/v1.zip", "X-Says: nothing", true},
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
