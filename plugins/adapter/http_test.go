package adapter_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
)

// A host that is not granted must not be reached, however its address is
// written. The test only uses its own server. Other addresses are tested in
// package allowlist, without connections.
func TestHostsThatAreNotGranted(t *testing.T) {
	t.Parallel()
	var reached atomic.Int64
	server := serve(t, func(http.ResponseWriter, *http.Request) { reached.Add(1) })
	at, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	port := at.Port()
	o := echoOptions("http://registry.example.com")
	o.Allow = append(o.Allow, "http://localhost:"+port)
	a := openEcho(t, o, plugins.HostOptions{})
	denied := uint64(0)
	for _, row := range [...]struct{ url, text string }{
		{"http://127.0.0.1:PORT/", "DENIED: http://127.0.0.1:PORT is not among what the operator allows: allow: [\"http://127.0.0.1:PORT\"] would"},
		{"http://localhost:PORT/", "which no entry of allow grants: \"http://localhost:PORT "},
		{"HTTP://LocalHost:PORT/", "which no entry of allow grants: \"http://localhost:PORT "},
		{"https://localhost:PORT/", "DENIED: https://localhost:PORT is not among"},
		{"http://[::ffff:127.0.0.1]:PORT/", "DENIED: "},
		{"http://[::ffff:7f00:1]:PORT/", "DENIED: "},
		{"http://registry.example.com@localhost:PORT/", "INVALID: http://registry.example.com@localhost:PORT/: no user in a URL"},
		{"http://user:pass@localhost:PORT/", "INVALID: http://user:xxxxx@localhost:PORT/: no user in a URL"},
		{"file:///etc/passwd", "INVALID: "}, {"gopher://localhost:PORT/", "INVALID: "}, {"http:///x", "INVALID: "}, {"//localhost:PORT/", "INVALID: "}, {"http:localhost", "INVALID: "},
	} {
		put := func(s string) string { return strings.ReplaceAll(s, "PORT", port) }
		fails(t, a, "x-head:GET "+put(row.url)+"\n", "guest", put(row.text))
		if strings.HasPrefix(row.text, "DENIED") || strings.HasPrefix(row.text, "which") {
			denied++
		}
	}
	if s := a.Status(); s.Denied < denied || reached.Load() != 0 {
		t.Errorf("%d requests arrived, status %+v", reached.Load(), s)
	}
}

// An address is the same in each of its forms. The error of a denied request
// names the entry for allow that would grant it. With that entry, the request
// must work.
func TestAddressesInUnusualForms(t *testing.T) {
	t.Parallel()
	var reached atomic.Int64
	server := serve(t, func(http.ResponseWriter, *http.Request) { reached.Add(1) })
	at, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	without, with := openEcho(t, echoOptions("http://registry.example.com"), plugins.HostOptions{}), openEcho(t, echoOptions(server), plugins.HostOptions{})
	for n, host := range [...]string{
		"127.0.0.1", "2130706433", "017700000001", "0x7f000001", "0X7F000001", "0177.0.0.1", "0177.0.0.01", "0x7f.1", "0x7f.0.0.1", "0x7f.0.1", "127.1", "127.0.1", "127.0x000001",
		"[::ffff:127.0.0.1]", "[::ffff:7f00:1]", "[0:0:0:0:0:ffff:127.0.0.1]", "127.0.0.1.", "127.1.", "2130706433.",
		"\uff11\uff12\uff17.0.0.1", "\u2460\u2461\u2466.0.0.1", "127\u30020\u30020\u30021", "\uff12\uff11\uff13\uff10\uff17\uff10\uff16\uff14\uff13\uff13", "0\uff587f.1",
	} {
		head := "x-head:GET http://" + host + ":" + at.Port() + "/\n"
		fails(t, without, head, "guest", "DENIED: "+server+" is not among what the operator allows: allow: [\""+server+"\"] would")
		if s := without.Status(); s.Denied != uint64(n+1) || reached.Load() != int64(n) {
			t.Errorf("%s: %d requests arrived, status %+v", host, reached.Load(), s)
		}
		fails(t, with, head, "guest", "status 200")
		if reached.Load() != int64(n+1) {
			t.Errorf("%s: granted, and not reached", host)
		}
	}
	seen := reached.Load()
	for _, user := range [...]string{"127.0.0.2@", "registry.example.com@", "a:secret@", "registry.example.com%2f@"} {
		head := "x-head:GET http://" + user + "127.1:" + at.Port() + "/\n"
		up := fails(t, without, head, "guest", "DENIED: "+server+" is not among what the operator allows: allow: [\""+server+"\"] would")
		if strings.Contains(up.Error(), "secret") {
			t.Errorf("the password is told: %v", up)
		}
		fails(t, with, head, "guest", "127.0.0.1:"+at.Port()+"/: no user in a URL; a header expected")
	}
	if reached.Load() != seen {
		t.Errorf("%d requests arrived", reached.Load()-seen)
	}
}

// If a granted name resolves to an address that is not public, the address must
// be granted, too.
func TestNamesOfThisHostAreReachedIfSaidSo(t *testing.T) {
	t.Parallel()
	server := strings.Replace(serve(t, empty), "127.0.0.1", "localhost", 1)
	o := echoOptions(server)
	fails(t, openEcho(t, o, plugins.HostOptions{}), "web", "guest", "DENIED: GET "+server+": dial tcp")
	o.Allow[0] += " 127.0.0.0/8 ::1/128"
	a := openEcho(t, o, plugins.HostOptions{})
	if _, err := a.Lookup(t.Context(), "web", nil); err != nil {
		t.Error(err)
	}
	o.Manifest = manifest(t, "http: [\"http://localhost:1\"]\n")
	o.Allow = append(o.Allow, "http://localhost:1")
	fails(t, openEcho(t, o, plugins.HostOptions{}), "web", "guest", "DENIED: "+server+" is not among what its manifest wants: http: [\""+server+"\"] would")
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	t.Parallel()
	var reached atomic.Int64
	elsewhere := serve(t, func(http.ResponseWriter, *http.Request) { reached.Add(1) })
	var to string
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/elsewhere" {
			reached.Add(1)
		}
		w.Header().Set("Location", to)
		w.WriteHeader(http.StatusFound)
	})
	a := openEcho(t, echoOptions(server), plugins.HostOptions{})
	for _, to = range [...]string{elsewhere, "/elsewhere"} {
		fails(t, a, "x-head:GET "+server+"/\n", "guest", "status 302")
		fails(t, a, "web", "guest", "UNAVAILABLE: its status is 302")
	}
	if reached.Load() != 0 {
		t.Error("a redirect was followed")
	}
}

// The head of a request must have the right form.
func TestHeadsThatAreRefused(t *testing.T) {
	t.Parallel()
	var seen atomic.Pointer[http.Request]
	server := serve(t, func(_ http.ResponseWriter, r *http.Request) { seen.Store(r) })
	a := openEcho(t, echoOptions(server), plugins.HostOptions{})
	many := strings.Repeat("A: b\n", 33)
	for head, want := range map[string]string{
		"":                                          "INVALID: \"\": a method of GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS and a URL expected",
		"GET":                                       "INVALID: ",
		"get URL/":                                  "INVALID: ",
		"TRACE URL/":                                "INVALID: ",
		"CONNECT URL/":                              "INVALID: ",
		"GET  URL/":                                 "INVALID: ",
		"GET URL/ HTTP/1.1":                         "a space in a URL is %20",
		"GET URL/?a b":                              "a space in a URL is %20",
		"GET URL/a\rb":                              "INVALID: ",
		"GET URL/a\x00b":                            "INVALID: ",
		"GET URL/a\x7fb":                            "INVALID: ",
		"GET URL/\nA":                               "INVALID: \"A\": a header as in \"Accept: application/json\" expected",
		"GET URL/\nA b: c":                          "INVALID: ",
		"GET URL/\nA : c":                           "INVALID: ",
		"GET URL/\n: c":                             "INVALID: ",
		"GET URL/\n\nA: b":                          "INVALID: ",
		"GET URL/\nA: b\rHost: evil":                "INVALID: ",
		"GET URL/\nA: b\x00c":                       "INVALID: ",
		"GET URL/\nA: b\r\n\r\nGET / x":             "INVALID: ",
		"GET URL/\nhost: evil":                      "INVALID: header Host is the host's",
		"GET URL/\nTRANSFER-encoding: chunked":      "INVALID: header Transfer-Encoding is the host's",
		"GET URL/\nContent-Length: 5":               "INVALID: header Content-Length is the host's",
		"GET URL/\nConnection: close":               "INVALID: header Connection is the host's",
		"GET URL/\nProxy-Authorization: x":          "INVALID: header Proxy-Authorization is the host's",
		"GET URL/\nproxy-connection: x":             "INVALID: header Proxy-Connection is the host's",
		"GET URL/\nUpgrade: h2c":                    "INVALID: header Upgrade is the host's",
		"GET URL/\nTE: trailers":                    "INVALID: header Te is the host's",
		"GET URL/\nTrailer: a":                      "INVALID: header Trailer is the host's",
		"GET URL/\nKeep-Alive: 1":                   "INVALID: header Keep-Alive is the host's",
		"GET URL/\nExpect: 100-continue":            "INVALID: header Expect is the host's",
		"GET URL/\nAccept-Encoding: br":             "INVALID: header Accept-Encoding is the host's",
		"GET URL/\n" + many:                         "TOO_LARGE: 33 headers, at most 32 expected",
		"GET URL/\n" + strings.Repeat("A: b\n", 32): "status 200",
	} {
		seen.Store(nil)
		head = strings.ReplaceAll(head, "URL", server)
		fails(t, a, "x-head:"+head, "guest", want)
		switch r := seen.Load(); {
		case want == "status 200" && (r == nil || len(r.Header["A"]) != 32):
			t.Errorf("%.100q: it was not sent whole: %v", head, r)
		case want != "status 200" && r != nil:
			t.Errorf("%.100q: it was sent: %v", head, r)
		}
	}
}

// An answer may only have a limited size, and take a limited time.
func TestAnswersWithoutEnd(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body := io.Writer(w)
		switch r.URL.Path {
		case "/bomb":
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			defer z.Close()
			body = z
		case "/head":
			for i := range 200 {
				w.Header().Set(fmt.Sprint("X-", i), strings.Repeat("a", 1000))
			}
		case "/most":
			_, _ = w.Write(make([]byte, 8<<20))
			return
		case "/more":
			_, _ = w.Write(make([]byte, 20<<20))
			return
		case "/broken":
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = io.WriteString(w, "this is not gzip")
			return
		}
		for chunk := make([]byte, 64<<10); r.Context().Err() == nil; {
			if _, err := body.Write(chunk); err != nil {
				return
			}
		}
	})
	a := openEcho(t, echoOptions(server), plugins.HostOptions{})
	fails(t, a, "x-fetch:/endless", "guest", "TOO_LARGE: the answer's body is larger than 8388608 bytes")
	fails(t, a, "x-fetch:/bomb", "guest", "TOO_LARGE: the answer's body is larger than 8388608 bytes")
	fails(t, a, "x-fetch:/head", "guest", "UNAVAILABLE: GET "+server+": net/http: HTTP/1.x transport connection broken: net/http: server response headers exceeded 65536 bytes; aborted")
	fails(t, a, "x-fetch:/broken", "guest", "UNAVAILABLE: the answer's body: gzip: invalid header")
	if n := pairOf(t, a, "x-fetch:/most", "length"); n != "8388608" {
		t.Errorf("length %s", n)
	}
	o := echoOptions(server)
	o.Manifest = manifest(t, "http: [\"*\"]\nkv: true\n")
	a = openEcho(t, o, plugins.HostOptions{})
	if n := pairOf(t, a, "x-fetch:/more", "length"); n != "20971520" || a.Status().Recycled != 1 {
		t.Errorf("without limits in the manifest: length %s, status %+v", n, a.Status())
	}
}

// If a guest does not close an answer, the end of the call does.
func TestAnswersThatAreLeftOpen(t *testing.T) {
	t.Parallel()
	ended := make(chan struct{}, 3)
	a := openEcho(t, echoOptions(serve(t, func(w http.ResponseWriter, r *http.Request) {
		for chunk := make([]byte, 64<<10); r.Context().Err() == nil; {
			if _, err := w.Write(chunk); err != nil {
				break
			}
		}
		ended <- struct{}{}
	})), plugins.HostOptions{})
	pairOf(t, a, "x-leak:3", "requests")
	for range 3 {
		select {
		case <-ended:
		case <-time.After(20 * time.Second):
			t.Fatal("a request goes on")
		}
	}
}

// The error for a registry that is down must be UNAVAILABLE, and not a timeout.
func TestARegistryThatIsDown(t *testing.T) {
	t.Parallel()
	s := newEchoServer(t)
	s.stop()
	up := fails(t, openEcho(t, echoOptions(s.url()), plugins.HostOptions{}), "web", "guest", "UNAVAILABLE: GET "+s.url()+": connect: ")
	if up.Timeout || up.Harmless {
		t.Errorf("%+v", up)
	}
}
