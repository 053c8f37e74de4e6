//go:build linux

package promises_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A resource is a generated URL of an API, with all that decides its responses.
type resource struct {
	target   string
	policy   string // its Cache-Control
	by       string // the request header on which its content depends; "": none
	declared bool   // Vary names that header
	guarded  bool   // a request without that header gets 401
	ticket   bool   // each response has a number that no other has
	cookie   bool
	tagged   bool // it has an ETag
	status   int
	padding  int
	encoding string // "": none
	speed    string // "": at once
}

const (
	lastingPolicy = "public, max-age=3600"

	negotiated = "gzip for those who accept it"
	packed     = "gzip for all, as an archive is"

	brisk   = "a short delay"
	late    = "a long delay before the head"
	trickle = "a body that comes in pieces"

	slowness = 2500 * time.Millisecond
)

func drawResource(random *rand.Rand, number int) resource {
	sometimes := func(oneIn int) bool { return random.IntN(oneIn) == 0 }
	res := resource{
		target:   fmt.Sprint("/", number),
		policy:   pick(random, "", "", "no-cache", "max-age=0, must-revalidate", "private", "no-store", lastingPolicy, lastingPolicy),
		status:   pick(random, 200, 200, 200, 200, 200, 200, 200, 203, 302, 404),
		padding:  pick(random, 0, 0, 300, 5000, 70_000),
		encoding: pick(random, "", "", "", negotiated, negotiated, packed),
		speed:    pick(random, "", "", "", "", brisk, brisk, late, trickle),
		tagged:   !sometimes(3),
	}
	for range 1 + random.IntN(3) {
		res.target += "/" + pick(random, word(random), word(random), word(random), "A%2Fb", "a%20b", "a+b", "%C3%A4", "a;v=1", "@a:b", "a.tar.gz", "", "%25", "~a,b", "a*", strings.Repeat("long", 150))
	}
	res.target += pick(random, "", "", "", "?", "?b=2&a=1", "?a=1&a=2", "?q=a+b%26c", "?u=http://a/b", "?flag")
	if !sometimes(3) {
		invented := http.CanonicalHeaderKey(pick(random, "x-", "") + word(random) + pick(random, "", "-id", "-version", "-key", "-token"))
		res.by = pick(random, invented, invented, invented, "Authorization", "Cookie", "Accept", "Accept-Language", "User-Agent")
		// Nearly all clients send these two, so no cache could work if they counted without Vary.
		res.declared = sometimes(2) || res.by == "Accept-Language" || res.by == "User-Agent"
		res.guarded = sometimes(5) && res.by != "User-Agent"
	}
	if res.policy != lastingPolicy {
		res.ticket, res.cookie = sometimes(4), sometimes(10)
	}
	if res.ticket {
		res.encoding, res.tagged = "", false
	}
	return res
}

func (res resource) String() string {
	return fmt.Sprintf("a resource with Cache-Control %q, by %q (in Vary: %t), encoding %q, speed %q", res.policy, res.by, res.declared, res.encoding, res.speed)
}

// shared reports whether the origin lets a cache keep the resource for others.
func (res resource) shared() bool {
	return res.policy != "private" && res.policy != "no-store" && !res.cookie
}

func (res resource) slow() bool { return res.speed == late || res.speed == trickle }

// An edition is a state of a resource.
type edition struct {
	version   int
	withdrawn int // the status with which the origin refuses everybody; 0: none
}

// ticketMark comes before the number of a ticket, which has ticketDigits.
const ticketMark, ticketDigits = "ticket ", 8

// onceMark and a number make the target of a resource a link that works only once.
const onceMark = "&once="

// respond returns the response to a read.
func (res resource) respond(req *http.Request, e edition, ticket int) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h, asker := w.Header(), req.Header.Get(res.by)
	if res.declared {
		h.Add("Vary", res.by)
	}
	switch {
	case e.withdrawn != 0:
		http.Error(w, fmt.Sprint("withdrawn in version ", e.version), e.withdrawn)
		return w
	case res.guarded && asker == "":
		h.Set("WWW-Authenticate", `Basic realm="twin"`)
		http.Error(w, "who is there?", http.StatusUnauthorized)
		return w
	}
	content := fmt.Appendf(nil, "version %d for %q of %s", e.version, asker, req.URL.RequestURI())
	if res.ticket {
		content = fmt.Appendf(nil, "%s%0*d, %s", ticketMark, ticketDigits, ticket, content)
	}
	content = append(content, strings.Repeat(".", res.padding)...)
	h.Set("Content-Type", "text/plain")
	h.Set("X-Version", strconv.Itoa(e.version))
	if res.policy != "" {
		h.Set("Cache-Control", res.policy)
	}
	if res.cookie {
		h.Set("Set-Cookie", "session=1")
	}
	if res.encoding == negotiated {
		h.Add("Vary", "Accept-Encoding")
	}
	if res.encoding == packed || res.encoding == negotiated && strings.Contains(req.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		content = gzipped(content)
	}
	if res.tagged {
		h.Set("Etag", fmt.Sprintf(`"%08x"`, crc32.ChecksumIEEE(content)))
	}
	if res.status == http.StatusOK {
		http.ServeContent(w, req, "", time.Time{}, bytes.NewReader(content))
		return w
	}
	if res.status == http.StatusFound {
		h.Set("Location", "/elsewhere?from="+strconv.Itoa(e.version))
	}
	w.WriteHeader(res.status)
	if req.Method != http.MethodHead {
		w.Body.Write(content)
	}
	return w
}

// packers saves the megabyte that each new gzip.Writer allocates.
var packers = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

func gzipped(content []byte) []byte {
	var out bytes.Buffer
	packer := packers.Get().(*gzip.Writer)
	defer packers.Put(packer)
	packer.Reset(&out)
	_, _ = packer.Write(content) // a buffer takes everything
	_ = packer.Close()
	return out.Bytes()
}

// An originFault is a way in which an origin fails.
type originFault struct {
	name   string
	link   relay.State
	status int  // of each response; 0: its own
	cuts   bool // each response ends in its middle
}

// A twinOrigin is an API. One is asked directly, and another stands behind the nodes.
type twinOrigin struct {
	front     *relay.Relay
	resources []resource

	mu       sync.Mutex // protects the fields below
	editions []edition  // of each resource
	fault    originFault
	tickets  int
	taken    map[string]bool // the tickets that clients have got
	used     map[string]bool // the links that work only once, and that a request has reached
}

func startTwinOrigin(r *twinRun, resources []resource) *twinOrigin {
	o := &twinOrigin{resources: resources, editions: make([]edition, len(resources)), taken: map[string]bool{}, used: map[string]bool{}}
	o.front = relay.Start(r.t, r.address(), testkit.NewServer(r.t, o).Listener.Addr().String())
	return o
}

func (o *twinOrigin) set(number int, e edition) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.editions[number] = e
}

func (o *twinOrigin) suffer(f originFault) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fault = f
	o.front.Set(f.link)
}

// redeem replaces the number of a ticket, which differs between the sides, by whether
// a client has got it before. In an outage, that is what a copy is for.
func (o *twinOrigin) redeem(a reply) reply {
	rest, found := strings.CutPrefix(a.body, ticketMark)
	if !found {
		return a
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	number := rest[:ticketDigits]
	a.body = "a ticket" + rest[ticketDigits:]
	if o.taken[number] && o.fault.name == "" {
		a.body = "another client's ticket" + rest[ticketDigits:]
	}
	o.taken[number] = true
	return a
}

func (o *twinOrigin) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	target, _, once := strings.Cut(req.RequestURI, onceMark)
	number := slices.IndexFunc(o.resources, func(res resource) bool { return res.target == target })
	if number < 0 {
		http.Error(w, "no client has asked for "+req.RequestURI, http.StatusBadRequest)
		return
	}
	reads := req.Method == http.MethodGet || req.Method == http.MethodHead
	o.mu.Lock()
	res, fault := o.resources[number], o.fault
	taken := !reads && res.takes(req, o.editions[number])
	if taken && fault.name == "" {
		o.editions[number] = o.editions[number].after(req.Method)
	}
	o.tickets++
	e, ticket, used := o.editions[number], o.tickets, o.used[req.RequestURI]
	o.used[req.RequestURI] = once
	o.mu.Unlock()

	switch {
	case fault.status != 0:
		w.Header().Set("Retry-After", "1")
		http.Error(w, fault.name, fault.status)
	case fault.cuts:
		if req.Method != http.MethodHead {
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "half")
			w.(http.Flusher).Flush()
		}
		panic(http.ErrAbortHandler)
	case used:
		http.Error(w, "this link works only once", http.StatusGone)
	case reads:
		res.deliver(w, req, res.respond(req, e, ticket))
	case !taken:
		w.WriteHeader(http.StatusPreconditionFailed)
	default:
		body, _ := io.ReadAll(req.Body) // what is missing shows in the response
		fmt.Fprintf(w, "%s by %q made version %d of %q", req.Method, req.Header.Get(res.by), e.version, body)
	}
}

// tagAt returns the ETag that the sender of a request would read, or "".
func (res resource) tagAt(req *http.Request, e edition) string {
	read := req.Clone(req.Context())
	read.Method = http.MethodHead
	read.Header.Del("If-Match")
	read.Header.Del("If-None-Match")
	return res.respond(read, e, 0).Header().Get("Etag")
}

// takes reports whether the condition of a write holds.
func (res resource) takes(write *http.Request, e edition) bool {
	switch exists, wanted := e.withdrawn == 0, write.Header.Get("If-Match"); wanted {
	case "":
		return write.Header.Get("If-None-Match") != "*" || !exists
	case "*":
		return exists
	default:
		return wanted == res.tagAt(write, e)
	}
}

// after returns the edition that a write makes.
func (e edition) after(method string) edition {
	if method == http.MethodDelete {
		return edition{e.version + 1, http.StatusNotFound}
	}
	return edition{version: e.version + 1}
}

// deliver sends a response at the resource's speed.
func (res resource) deliver(w http.ResponseWriter, req *http.Request, made *httptest.ResponseRecorder) {
	delays := map[string]time.Duration{brisk: 100 * time.Millisecond, late: slowness}
	if retry.Sleep(req.Context(), delays[res.speed]) != nil {
		return
	}
	for name, values := range made.Header() {
		w.Header()[name] = values
	}
	w.WriteHeader(made.Code)
	body := made.Body.Bytes()
	if res.speed != trickle {
		_, _ = w.Write(body) // a client may leave
		return
	}
	const pieces = 8
	for piece := range slices.Chunk(body, cmp.Or(len(body)/pieces, 1)) {
		w.(http.Flusher).Flush()
		if retry.Sleep(req.Context(), slowness/pieces) != nil {
			return
		}
		_, _ = w.Write(piece)
	}
}
