package simulation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
)

// A client is all that the origin can tell of who asks. If the node logs in, the token is the node's.
type client struct{ address, tenant, cookie, token string }

const (
	balancerAddress = "10.0.0.1"
	nodeAddress     = "10.0.0.2" // the origin sees it if a request names no client, and takes it for the office's
	officeAddress   = "10.0.0.11"
	homeAddress     = "203.0.113.1"
	forgerAddress   = "203.0.113.2"  // it claims to be the office
	branchAddress   = "198.51.100.7" // it belongs to the office, although it is not private
)

func (c client) isStranger() bool { return c.address == mirror.DefaultStrangerAddress }

func (c client) String() string {
	switch c.address {
	case mirror.DefaultStrangerAddress:
		c.address = "the stranger"
	case mirror.DefaultUnknownAddress:
		c.address = "an unknown client"
	}
	return strings.Join(strings.Fields(fmt.Sprintln(c.address, c.tenant, c.cookie, c.token)), " ")
}

// An audience is the origin's rule for who gets what.
type audience string

const (
	everybody   audience = "everybody"
	allButOne   audience = "all but a banned address"
	theOffice   audience = "the office"
	loggedIn    audience = "those who are logged in"
	nobody      audience = "nobody"
	eachAddress audience = "each address"
	eachTenant  audience = "each tenant"
	eachUser    audience = "each user"
	eachRequest audience = "each request" // it is a ticket
)

var varyOf = map[audience]string{theOffice: "X-Forwarded-For", eachAddress: "X-Forwarded-For", eachTenant: "X-Tenant-Id",
	eachUser: "Cookie, Authorization", loggedIn: "Cookie, Authorization"}

// A publication is how a site makes a URL known. It is the first segment of the path.
type publication string

const (
	linked     publication = "linked"
	mapped     publication = "mapped" // only the sitemap has it
	unfollowed publication = "nofollow"
	disallowed publication = "disallowed" // it has a link, and robots.txt forbids it
	mailed     publication = "mailed"
)

func (p publication) invitesCrawlers() bool { return p == linked || p == mapped }

// A resource is one URL of the origin.
type resource struct {
	path, mediaType, cacheControl string
	publication                   publication // only on a site
	varies, tagged, dated         bool        // it has Vary, ETag and Last-Modified

	editions []edition
	evidence
}

// An edition is the state of a resource between two changes.
type edition struct {
	audience audience
	refusal  int // the status for all others; with 200 they get a form for logging in
	modified time.Time
}

// A reply is what a response says. Equal replies have equal bytes.
type reply struct {
	Status  int `json:"-"`
	Path    string
	Edition int
	Refused bool   `json:",omitempty"`
	For     string `json:",omitempty"`
	Ticket  int    `json:",omitempty"`
}

func (r reply) isContent() bool { return r.Status == http.StatusOK && !r.Refused }

func (r reply) String() string {
	switch {
	case !r.isContent():
		return fmt.Sprint("no content, with ", r.Status)
	case r.Ticket > 0:
		return fmt.Sprint("ticket ", r.Ticket)
	}
	return fmt.Sprintf("edition %d for %s", r.Edition, cmp.Or(r.For, "anybody"))
}

func (r *resource) latest() int { return len(r.editions) - 1 }

// replyTo returns what an edition has for a client, without the number of a ticket.
func (r *resource) replyTo(c client, edition int) reply {
	e, user := r.editions[edition], c.cookie+c.token
	isOffice := strings.HasPrefix(c.address, "10.") || c.address == branchAddress
	if e.audience == nobody || e.audience == allButOne && c.address == bannedAddress || e.audience == theOffice && !isOffice || e.audience == loggedIn && user == "" {
		return reply{Status: e.refusal, Path: r.path, Edition: edition, Refused: true}
	}
	owners := map[audience]string{eachAddress: c.address, eachTenant: c.tenant, eachUser: user, loggedIn: user}
	return reply{Status: http.StatusOK, Path: r.path, Edition: edition, For: owners[e.audience]}
}

// A guardedOrigin gives each of its resources only to its audience.
type guardedOrigin struct {
	note func(name, format string, args ...any)

	mu        sync.Mutex // protects the fields below, and the resources
	resources map[string]*resource
	revoked   map[string]bool // by token
	deleted   int             // the status that confirms a DELETE
	outage    outage
}

// answerTime lets concurrent clients meet at one fetch.
const answerTime = 50 * time.Millisecond

const guardedHost = "shop.example"

func (o *guardedOrigin) locked(do func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	do()
}

// RoundTrip implements [http.RoundTripper].
func (o *guardedOrigin) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := retry.Sleep(req.Context(), answerTime); err != nil {
		return nil, err
	}
	var state outage
	o.locked(func() { state = o.outage })
	w := httptest.NewRecorder()
	switch state {
	case silent:
		return nil, cmp.Or(retry.Sleep(req.Context(), time.Minute), errOutage)
	case refusing:
		return nil, errOutage
	case failing:
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		w.Header().Set("Date", time.Now().UTC().Format(http.TimeFormat))
		o.locked(func() { o.serveLocked(w, req) })
	}
	resp := w.Result()
	resp.Request, resp.ContentLength = req, int64(w.Body.Len())
	return resp, nil
}

func (o *guardedOrigin) serveLocked(w http.ResponseWriter, req *http.Request) {
	address, _, _ := strings.Cut(req.Header.Get("X-Forwarded-For"), ",")
	c := client{cmp.Or(address, nodeAddress), req.Header.Get("X-Tenant-Id"), req.Header.Get("Cookie"), strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer ")}
	switch r := o.resources[req.URL.Path]; {
	case o.revoked[c.token]:
		w.Header().Set("Www-Authenticate", "Bearer")
		w.WriteHeader(http.StatusUnauthorized)
	case r == nil:
		o.serveLinksLocked(w, req)
	case req.Method == http.MethodDelete:
		w.Header().Set("Location", "/")
		w.WriteHeader(o.deleted)
	default:
		o.serveResourceLocked(w, req, r, c)
	}
}

func (o *guardedOrigin) serveResourceLocked(w http.ResponseWriter, req *http.Request, r *resource, c client) {
	e, sent, h := r.editions[r.latest()], r.replyTo(c, r.latest()), w.Header()
	if e.audience == eachRequest {
		sent.Ticket, e.modified = len(r.sent)+1, time.Now()
	}
	r.sent = append(r.sent, sending{c, sent, time.Now()})
	o.note(r.path, "    the origin gives %s %v", c, sent)
	body, _ := json.Marshal(sent) // it has only numbers and text
	h.Set("Content-Type", r.mediaType)
	set := func(wanted bool, name, value string) {
		if wanted && value != "" {
			h.Set(name, value)
		}
	}
	set(sent.Status == http.StatusFound, "Location", "/login")
	set(sent.Status == http.StatusOK, "Cache-Control", r.cacheControl)
	set(r.varies, "Vary", varyOf[e.audience])
	set(r.tagged && sent.isContent(), "Etag", fmt.Sprintf(`"%x"`, crc32.ChecksumIEEE(body)))
	set(r.dated && sent.isContent(), "Last-Modified", e.modified.UTC().Format(http.TimeFormat))
	if tag := h.Get("Etag"); tag != "" && tag == req.Header.Get("If-None-Match") {
		sent.Status = http.StatusNotModified
	}
	if w.WriteHeader(sent.Status); sent.Status != http.StatusNotModified {
		w.Write(body)
	}
}

// serveLinksLocked serves what a crawler begins with.
func (o *guardedOrigin) serveLinksLocked(w http.ResponseWriter, req *http.Request) {
	list := func(formats map[publication]string) (text string) {
		for path, r := range o.resources {
			text += strings.ReplaceAll(formats[r.publication], "PATH", path)
		}
		return text
	}
	switch req.URL.Path {
	case "/":
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, list(map[publication]string{linked: `<a href="PATH">`, disallowed: `<a href="PATH">`, unfollowed: `<a rel="nofollow" href="PATH">`}))
	case "/robots.txt":
		w.Header().Set("Content-Type", "text/plain")
		fmt.Fprintf(w, "User-agent: *\nDisallow: /%s/\nSitemap: http://%s/sitemap.xml\n", disallowed, guardedHost)
	case "/sitemap.xml":
		w.Header().Set("Content-Type", "application/xml")
		fmt.Fprintf(w, `<urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9">%s</urlset>`, list(map[publication]string{mapped: "<url><loc>http://" + guardedHost + "PATH</loc></url>"}))
	default:
		http.NotFound(w, req)
	}
}
