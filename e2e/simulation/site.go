package simulation

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
)

// A site is a web application on two hosts. Each body says for whom it was made.
type site struct {
	note func(name, format string, args ...any)

	mu     sync.Mutex // protects the fields below, and the pages
	pages  map[pageURL]*page
	outage outage
	delay  time.Duration // of the next answer alone
}

// An outage is the way in which the origin fails; "": it works.
type outage string

const (
	refusing outage = "refuses connections"
	failing  outage = "answers 503"
	silent   outage = "is silent"
)

type pageURL struct{ host, path string }

func (u pageURL) String() string { return u.host + u.path }

// A policy is what a page tells caches.
type policy struct {
	header, value string
	reusable      time.Duration // how long visitors may share a response while the origin works
	private       bool          // they may share none, so the page shows the visitor's address
}

var policies = []policy{
	{"X-Powered-By", "PHP", 0, false},
	{"Cache-Control", "no-cache", 0, false},
	{"Cache-Control", "max-age=20", 20 * time.Second, false},
	{"Cache-Control", "s-maxage=20, stale-while-revalidate=600", 620 * time.Second, false},
	{"Cache-Control", "max-age=5, stale-while-revalidate=60", 65 * time.Second, false},
	{"Cache-Control", "private, max-age=20", 0, true},
	{"Cache-Control", "no-store", 0, true},
	{"Set-Cookie", "session=new", 0, true},
}

type page struct {
	url pageURL
	policy
	translated  bool // it varies by Accept-Language
	validated   bool // it has an ETag
	plainErrors bool // other statuses than 200 lack its headers, and say no-store
	unlinked    bool // the front page does not link to it

	status, version int
	history
}

// A visitor is a browser. One with a cookie or a token is a user.
type visitor struct{ address, accept, language, cookie, token string }

// These addresses are refused every page, which must cost the others nothing, and bring them no copy.
const bannedAddress, limitedAddress, failedAddress = "192.0.2.66", "192.0.2.67", "192.0.2.68"

var statusOfAddress = map[string]int{bannedAddress: http.StatusForbidden, limitedAddress: http.StatusTooManyRequests, failedAddress: http.StatusServiceUnavailable}

func (v visitor) isUnwelcome() bool { return statusOfAddress[v.address] != 0 }

func (v visitor) user() string { return v.cookie + v.token }

func (v visitor) isStranger() bool { return v.address == mirror.DefaultStrangerAddress }

func (v visitor) String() string {
	if v.isStranger() {
		return "the stranger"
	}
	return fmt.Sprintf("%s (%s, %s)", cmp.Or(v.user(), v.address, "the node"), browsers[v.accept], v.language)
}

const (
	firefox = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
	chrome  = "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8"
)

var browsers = map[string]string{firefox: "Firefox", chrome: "Chrome"}

func (v visitor) request(at pageURL) string {
	text := "GET " + at.path + " HTTP/1.1\r\n"
	for _, f := range [][2]string{{"Host", at.host}, {"Accept", v.accept}, {"Accept-Language", v.language}, {"Cookie", v.cookie}, {"Authorization", v.token}} {
		if f[1] != "" {
			text += f[0] + ": " + f[1] + "\r\n"
		}
	}
	return text + "\r\n"
}

func visitorOf(h http.Header) visitor {
	return visitor{h.Get("X-Forwarded-For"), h.Get("Accept"), h.Get("Accept-Language"), h.Get("Cookie"), h.Get("Authorization")}
}

// A response is a status, and what the body says. That of a failure says nothing.
type response struct {
	status   int
	url      string
	version  int
	language string
	owner    string // the user or the address for which it was made; "": anybody
}

const bodyFormat = "<html> %q version %d in %q for %q </html>"

func (r response) body() string {
	return fmt.Sprintf(bodyFormat, r.url, r.version, r.language, r.owner)
}

func (r response) failed() bool { return r.status >= http.StatusInternalServerError }

func parseResponse(resp *http.Response) (response, error) {
	r := response{status: resp.StatusCode}
	body, err := io.ReadAll(resp.Body)
	if err != nil || r.failed() {
		return r, err
	}
	if _, err := fmt.Sscanf(string(body), bodyFormat, &r.url, &r.version, &r.language, &r.owner); err != nil {
		return r, fmt.Errorf("the site has made no %d with %q: %w", r.status, body, err)
	}
	return r, nil
}

// responseTo returns what the origin would answer now.
func (p *page) responseTo(v visitor) response {
	r := response{status: p.status, url: p.url.String(), version: p.version, owner: v.user()}
	if v.isUnwelcome() {
		r.status, r.owner = statusOfAddress[v.address], v.address
	}
	if p.translated && r.status == http.StatusOK {
		r.language = cmp.Or(v.language, "en")
	}
	if p.private && !v.isStranger() {
		r.owner = cmp.Or(r.owner, v.address)
	}
	return r
}

func (s *site) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

// RoundTrip implements [http.RoundTripper].
func (s *site) RoundTrip(req *http.Request) (*http.Response, error) {
	s.mu.Lock()
	outage, delay := s.outage, s.delay
	s.delay = 0
	s.mu.Unlock()
	if outage == silent {
		delay = time.Minute
	}
	if delay > 0 && retry.Sleep(req.Context(), delay) != nil {
		return nil, req.Context().Err()
	}
	w := httptest.NewRecorder()
	switch outage {
	case refusing, silent:
		return nil, errOutage
	case failing:
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		s.locked(func() { s.serveLocked(w, req) })
	}
	resp := w.Result()
	resp.Request, resp.ContentLength = req, int64(w.Body.Len())
	return resp, nil
}

// serveFrontPageLocked answers only the stranger, since no visitor asks for that page. It has the links of all rounds.
func (s *site) serveFrontPageLocked(w *httptest.ResponseRecorder, req *http.Request) {
	if req.URL.Path != "/" {
		http.NotFound(w, req)
		return
	}
	w.Header().Set("Content-Type", "text/html")
	for round := range siteRounds {
		fmt.Fprintf(w, `<a href="%s">`, pathOfRound(round, false))
	}
}

func (s *site) serveLocked(w *httptest.ResponseRecorder, req *http.Request) {
	p, v, h := s.pages[pageURL{req.Host, req.URL.Path}], visitorOf(req.Header), w.Header()
	if p == nil {
		s.serveFrontPageLocked(w, req)
		return
	}
	r := p.responseTo(v)
	p.noteSent(v, r)
	s.note(r.url, "    the origin gives %s %v", v, r)
	h.Set("Content-Type", "text/html")
	if r.status != http.StatusOK && p.plainErrors || v.isUnwelcome() {
		h.Set("Cache-Control", "no-store")
	} else if h.Set(p.header, p.value); p.translated {
		h.Set("Vary", "Accept-Language")
	}
	if r.status == http.StatusFound {
		h.Set("Location", "/login")
	}
	if r.status == http.StatusOK && p.validated {
		h.Set("Etag", fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE([]byte(r.body()))))
		if req.Header.Get("If-None-Match") == h.Get("Etag") {
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	w.WriteHeader(r.status)
	w.Body.WriteString(r.body())
}
