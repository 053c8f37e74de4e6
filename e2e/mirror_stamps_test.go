package e2e_test

import (
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A manner is how the origin answers a URL for the time being.
type manner struct {
	status  int
	header  http.Header
	size    int
	gzip    bool
	chunked bool
	etag    string // it is the same for all users, so that a 304 tempts the mirror
	torn    bool   // the connection breaks in the middle of the body
}

// An utterance is a response of the origin, with the request that it was made for.
type utterance struct {
	manner
	method, target string
	asked          http.Header
}

// A stamper is an origin that writes a serial number into the headers and all over the
// body of each response. So any part of a response tells for whom it was made.
type stamper struct {
	mu      sync.Mutex // protects the fields below
	manners map[string]manner
	said    []utterance   // by serial number
	gate    chan struct{} // responses wait until it is closed; nil: they do not
	broken  bool          // it hangs up on everybody
}

const stampSize = len("stamp-00000000;")

var stampPattern = regexp.MustCompile(`stamp-(\d{8});`)

func stampOf(serial int) string { return fmt.Sprintf("stamp-%08d;", serial) }

func (u utterance) body(serial int) string { return strings.Repeat(stampOf(serial), u.size/stampSize) }

func (s *stamper) locked(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *stamper) calls() (n int) {
	s.locked(func() { n = len(s.said) })
	return n
}

func (s *stamper) utterance(serial int) (u utterance) {
	s.locked(func() { u = s.said[serial] })
	return u
}

func (s *stamper) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	u := utterance{s.manners[r.RequestURI], r.Method, r.RequestURI, r.Header.Clone()}
	u.status = cmp.Or(u.status, http.StatusOK)
	if u.status == http.StatusOK && u.etag != "" && r.Header.Get("If-None-Match") == u.etag {
		u.status = http.StatusNotModified
	}
	serial, gate, broken := len(s.said), s.gate, s.broken
	s.said = append(s.said, u)
	s.mu.Unlock()
	if gate != nil {
		<-gate
	}
	if broken {
		panic(http.ErrAbortHandler)
	}
	u.write(w, serial)
}

func (u utterance) write(w http.ResponseWriter, serial int) {
	header, body := w.Header(), u.body(serial)
	maps.Copy(header, u.header.Clone())
	header.Set("X-Stamp", stampOf(serial))
	if header.Get("Set-Cookie") != "" {
		header.Set("Set-Cookie", "session="+stampOf(serial))
	}
	if u.etag != "" {
		header.Set("Etag", u.etag)
	}
	if u.gzip && u.asked.Get("Accept-Encoding") == "gzip" {
		header.Set("Content-Encoding", "gzip")
		body = packed(body)
	}
	if !u.chunked {
		header.Set("Content-Length", strconv.Itoa(len(body)))
	}
	w.WriteHeader(u.status)
	_, _ = io.WriteString(w, body[:len(body)/2]) // the node may have left
	_ = http.NewResponseController(w).Flush()
	if u.torn {
		panic(http.ErrAbortHandler)
	}
	_, _ = io.WriteString(w, body[len(body)/2:])
}

func packed(body string) string {
	var b strings.Builder
	w, _ := gzip.NewWriterLevel(&b, gzip.HuffmanOnly) // the level is valid, and the writer cannot fail
	_, _ = io.WriteString(w, body)
	_ = w.Close()
	return b.String()
}

// personal reports whether nobody but its own request may get the response.
func (u utterance) personal() bool {
	control := strings.ToLower(strings.Join(u.header.Values("Cache-Control"), ","))
	ruled := strings.HasPrefix(u.target, "/stamped/ruled/") && (u.status == http.StatusOK || u.status == http.StatusNotModified)
	// The response is stored without its cookie if it is public, or if it is a 304 that may confirm a public one.
	session := u.header.Get("Set-Cookie") != "" && !strings.Contains(control, "public") && (u.status != http.StatusNotModified || control != "")
	return strings.Contains(control, "private") || strings.Contains(control, "no-store") && !ruled ||
		session || slices.Contains(u.varies(), "*") || u.method != http.MethodGet ||
		u.header.Get("Content-Type") == "text/event-stream" && u.status != http.StatusNotModified || // a 304 has no type
		control == "" && slices.Contains([]int{http.StatusUnauthorized, http.StatusForbidden, http.StatusTemporaryRedirect}, u.status)
}

func (u utterance) varies() []string {
	return strings.FieldsFunc(strings.Join(u.header.Values("Vary"), ","), func(r rune) bool { return r == ',' || r == ' ' })
}

// An errand is a request of a client.
type errand struct {
	node                   int
	mirror, method, target string
	header                 http.Header
}

func (e errand) String() string {
	return fmt.Sprintf("%s %s at %s of node %d with %v", e.method, e.target, e.mirror, e.node+1, e.header)
}

func (u utterance) isFor(e errand) bool { return u.asked.Get("X-Request") == e.header.Get("X-Request") }

var (
	answeredByMirrors = []string{"Accept-Encoding", "If-None-Match", "Range", "X-Forwarded-For", "Content-Length"}
	harmlessHeaders   = []string{"X-Request", "X-Trace", "Cache-Control", "User-Agent"}
)

// forbids returns why a client may not have any part of a response, or "".
func (u utterance) forbids(e errand) string {
	want := e.header.Clone()
	if e.mirror == delegated {
		want.Set("Authorization", "Bearer "+originsToken)
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(u.asked))) {
		varies := slices.ContainsFunc(u.varies(), func(v string) bool { return strings.EqualFold(v, name) })
		mayDiffer := slices.Contains(answeredByMirrors, name) || slices.Contains(harmlessHeaders, name) && !varies && !u.isFor(e)
		if !mayDiffer && strings.Join(u.asked.Values(name), ", ") != strings.Join(want.Values(name), ", ") {
			return "it was made for another " + name
		}
	}
	switch {
	case u.target != e.target:
		return "it is that of another URL"
	case u.isFor(e):
		return ""
	case u.personal():
		return "nobody may share it"
	case e.mirror == passing && e.header.Get("Authorization")+e.header.Get("Cookie")+e.header.Get("X-Api-Key") != "":
		return "requests with credentials must pass"
	}
	return ""
}

// serialsIn returns the different serial numbers in a text.
func serialsIn(text string) (serials []int) {
	for found := stampPattern.FindStringSubmatch(text); found != nil; found = stampPattern.FindStringSubmatch(text) {
		serial, _ := strconv.Atoi(found[1]) // these are digits
		serials, text = append(serials, serial), strings.ReplaceAll(text, found[0], "")
	}
	return serials
}

// judge returns an error if a client got what is not its own, or a part of a body as
// the whole.
func (s *stamper) judge(e errand, got delivery) error {
	inBody, inHeader := serialsIn(got.body), serialsIn(fmt.Sprint(got.header))
	for _, serial := range append(inHeader, inBody...) {
		u := s.utterance(serial)
		if len(inHeader) > 0 && !slices.Contains(inHeader, serial) && !slices.Contains(u.varies(), "*") { // a 304 has replaced its Vary
			u.header = u.header.Clone()
			u.header["Vary"] = got.header["Vary"]
		}
		acceptsIt := e.header.Get("Accept") == "" || got.status == http.StatusTemporaryRedirect // no response has a type that a user names
		if inOutage := strings.Contains(got.header.Get("Cache-Status"), "stale-if-error"); inOutage && acceptsIt && e.mirror != strictly {
			u.asked = u.asked.Clone()
			u.asked["Accept"] = e.header["Accept"]
		}
		if u.forbids(e) != "" {
			return fmt.Errorf("%v\ngot %v\nbut %s: response %d was %+v", e, got, u.forbids(e), serial, u)
		}
	}
	for _, serial := range serialsIn(got.header.Get("Set-Cookie")) {
		if !s.utterance(serial).isFor(e) {
			return fmt.Errorf("%v\ngot %v\nwith the cookie of another request", e, got)
		}
	}
	if got.header.Get("Content-Encoding") != "" && e.header.Get("Accept-Encoding") == "" {
		return fmt.Errorf("%v\ngot %v\nwhich it cannot unpack", e, got)
	}
	whole := got.err == nil && e.method != http.MethodHead && got.status != http.StatusNotModified && got.status != http.StatusPartialContent
	if whole && (got.status == http.StatusOK || len(inBody) > 0) && (len(inBody) != 1 || got.body != s.utterance(inBody[0]).body(inBody[0])) {
		return fmt.Errorf("%v\ngot %v\nwhose %d bytes are no whole body", e, got, len(got.body))
	}
	return nil
}
