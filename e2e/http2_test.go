package e2e_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An http2Site is a node with the sites shop.localhost and blog.localhost on one port. Each has a certificate
// of its own, and the shop's covers the blog too.
type http2Site struct {
	*testkit.Node
	port    string
	ca      *testkit.Certificate
	keys    []string // the digests of the certificates' keys
	large   []byte
	reports chan string // from the page's script
}

func startHTTP2Site(t *testing.T) *http2Site {
	s := &http2Site{port: testkit.Ports(t, 1)[0], ca: testkit.NewAuthority(t, "ca"), large: make([]byte, 20<<20), reports: make(chan string, 1)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(s.large)
	origin := testkit.NewServer(t, s.origin())
	var registries, files string
	for _, names := range [][]string{{"blog.localhost"}, {"shop.localhost", "blog.localhost"}} {
		cert := s.ca.Issue(t, names[0], func(c *x509.Certificate) { c.DNSNames = names })
		key := sha256.Sum256(cert.TLS.Leaf.RawSubjectPublicKeyInfo)
		s.keys, files = append(s.keys, base64.StdEncoding.EncodeToString(key[:])), fmt.Sprintf("{cert: %q, key: %q}", cert.CertFile, cert.KeyFile)
		registries += fmt.Sprintf("  - {name: %.4s, type: http, profile: site, address: %q, listen: \"127.0.0.1:%s\", server_names: [%[1]s], listen_tls: %[4]s}\n",
			names[0], origin.URL, s.port, files)
	}
	s.Node = testkit.NewNode(t, program, testkit.Address(t), testkit.Address(t))
	s.WriteFile("services.yaml", "services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]}]")
	s.Configure(fmt.Sprintf("log: {access: true}\nhttp: {listen: %q, drain: 0s, tls: %s, http2: true, cors: [\"*\"], limits: {read: 1m}}\nregistries:\n%s", s.Data, files, registries) +
		"  - {name: services, type: file, path: services.yaml}\n")
	s.Start()
	s.AwaitOK("http://" + s.Admin + "/readyz")
	return s
}

func (s *http2Site) url(path string) string { return "https://shop.localhost:" + s.port + path }

func (s *http2Site) origin() http.Handler {
	mux, reported := http.NewServeMux(), make(chan struct{})
	stored := func(pattern string, body func() []byte) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "max-age=3600")
			w.Header().Set("Etag", `"1"`)
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body()))
		})
	}
	stored("/small", func() []byte { return []byte("0123456789") })
	stored("/large", func() []byte { return s.large })
	stored("/{$}", func() []byte { return fmt.Appendf(nil, http2Page, s.Data) })
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		sum := sha256.New()
		n, _ := io.Copy(sum, r.Body)
		w.Header().Set("Access-Control-Allow-Origin", "*")
		fmt.Fprintf(w, "%.4s %q %d %.4x", r.Host, r.Header["Cookie"], n, sum.Sum(nil))
	})
	mux.HandleFunc("/events", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, "data: hello\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	mux.Handle("/socket", websocket.Handler(func(c *websocket.Conn) { _, _ = io.Copy(c, c) }))
	mux.HandleFunc("POST /report", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		s.reports <- string(text)
		close(reported)
	})
	mux.HandleFunc("/loading", func(_ http.ResponseWriter, r *http.Request) { // keeps the browser until then
		select {
		case <-reported:
		case <-r.Context().Done():
		}
	})
	return mux
}

// http2Page keeps more event streams open than a browser has connections of HTTP/1.1, and then goes on.
const http2Page = `<!DOCTYPE html><img src="/loading"><script type="module">
const lines = [performance.getEntriesByType("navigation")[0].nextHopProtocol];
const first = (source, kind) => new Promise((heard, failed) => { source.addEventListener(kind, heard); source.onerror = failed; });
const ten = (open) => Promise.all([...Array(10).keys()].map(open));
const text = async (url, options) => { const r = await fetch(url, options); return r.status + " " + await r.text(); };
try {
	lines.push((await ten((i) => first(new EventSource("/events?" + i), "message"))).length + " event streams");
	lines.push((await ten(() => first(new EventSource("https://%s/v1/watch?service=web"), "synced"))).length + " watches");
	lines.push(await text("/small", {headers: {Range: "bytes=2-4"}}));
	const large = await (await fetch("/large")).blob();
	document.cookie = "a=1"; document.cookie = "b=2";
	lines.push(await text("/echo", {method: "POST", body: large}));
	const socket = new WebSocket("wss://" + location.host + "/socket");
	await first(socket, "open");
	socket.send("through a WebSocket");
	lines.push((await first(socket, "message")).data);
	lines.push(await text(location.origin.replace("shop", "blog") + "/echo", {mode: "no-cors", credentials: "include"}).then(() => "the blog has answered"));
} catch (e) { lines.push("failed: " + e); }
fetch("/report", {method: "POST", body: lines.join("\n")});
</script>`

func TestChromiumVisitsSitesOverHTTP2(t *testing.T) {
	testkit.FurtherVersion(t, "Chromium, and much time")
	t.Parallel()
	s := startHTTP2Site(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*deadline)
	defer cancel()
	cmd, end := chromium(ctx, t, "--ignore-certificate-errors-spki-list="+strings.Join(s.keys, ","), "--host-resolver-rules=MAP *.localhost 127.0.0.1",
		"--dump-dom", s.url("/"))
	defer end()
	if err := startApart(t, cmd, "https://127.0.0.1:"+s.port, "https://"+s.Data); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); len(s.reports) == 0 {
		t.Fatalf("the page has reported nothing: %v", err)
	}
	sum := sha256.Sum256(s.large)
	want := fmt.Sprintf("h2\n10 event streams\n10 watches\n206 234\n200 shop [\"a=1; b=2\"] %d %.4x\nthrough a WebSocket\nthe blog has answered", len(s.large), sum)
	if got := <-s.reports; got != want {
		t.Errorf("the page reports\n%s\nwant\n%s", got, want)
	}
	s.AwaitMetric(`edgecache_mirror_requests_total{outcome="miss",registry="blog"}`, 1)
	s.AwaitMetric("edgecache_http_waiters", 0)
}

func TestCurlAsksASiteOverHTTP2(t *testing.T) {
	testkit.FurtherVersion(t, "curl with HTTP/2")
	t.Parallel()
	s := startHTTP2Site(t)
	file, sum := filepath.Join(t.TempDir(), "large"), sha256.Sum256(s.large)
	testkit.WriteFile(t, file, string(s.large))
	uploaded := fmt.Sprintf("shop [] %d %.4x", len(s.large), sum)
	for _, test := range []struct {
		path, status, body string
		args               []string
	}{
		{"/small", "200", "0123456789", nil},
		{"/small", "206", "234", []string{"--range", "2-4"}},
		{"/small", "304", "", []string{"-H", `If-None-Match: "1"`}},
		{"/large", "200", string(s.large), nil},
		{"/large", "200", string(s.large), nil},
		{"/large", "206", string(s.large[10<<20:]), []string{"--continue-at", fmt.Sprint(10 << 20)}},
		{"/large", "200", "", []string{"--head", "--output", os.DevNull}},
		{"/echo", "200", uploaded, []string{"--upload-file", file}},
		{"/echo", "200", uploaded, []string{"--upload-file", file, "-H", "Expect: 100-continue", "--expect100-timeout", "3600"}},
		{"/echo", "200", uploaded, []string{"--upload-file", "-"}},
		{"/echo", "200", `shop ["a=1; b=2"] 0 e3b0c442`, []string{"-H", "Cookie: a=1", "-H", "Cookie: b=2"}},
	} {
		args := []string{"--silent", "--show-error", "--max-time", "300", "--noproxy", "*", "--cacert", s.ca.CertFile, "--resolve", "shop.localhost:" + s.port + ":127.0.0.1",
			"--write-out", "%{stderr}%{http_version} %{http_code}", s.url(test.path)}
		var said strings.Builder
		curl := exec.CommandContext(t.Context(), "curl", append(args, test.args...)...)
		curl.Stdin, curl.Stderr = bytes.NewReader(s.large), &said
		if body, err := curl.Output(); err != nil || said.String() != "2 "+test.status || string(body) != test.body {
			t.Errorf("curl %s %q: %s, %v, with %d bytes %.60q; want status %s", test.path, test.args, &said, err, len(body), body, test.status)
		}
	}
}

func TestH2loadLosesNoRequest(t *testing.T) {
	testkit.FurtherVersion(t, "h2load")
	h2load := testkit.Installed(t, "h2load", "usr/bin/h2load")
	libraries, _ := filepath.Glob(filepath.Join(h2load, "../../lib/*-linux-gnu*"))
	t.Parallel()
	s := startHTTP2Site(t)
	file := filepath.Join(t.TempDir(), "upload")
	testkit.WriteFile(t, file, string(s.large[:1<<20]))
	for _, test := range []struct {
		requests, bytes int // the latter of each answer; 0: they differ
		args            []string
	}{
		{4000, 10, []string{"-m", "200", s.url("/small")}},
		{8, len(s.large), []string{"-m", "2", s.url("/large")}},
		{200, 100_000, []string{"-m", "50", "--window-bits", "14", "-H", "Range: bytes=5000000-5099999", s.url("/large")}},
		{40, 0, []string{"-m", "10", "--data", file, s.url("/echo")}},
		{4000, 0, []string{"-m", "100", "https://" + s.Data + "/v1/services/web"}},
	} {
		args := append([]string{"-c", "4", "-n", fmt.Sprint(test.requests)}, test.args...)
		if strings.Contains(args[len(args)-1], ".localhost") {
			args = append(args, "--connect-to", "127.0.0.1:"+s.port)
		}
		load := exec.CommandContext(t.Context(), h2load, args...)
		load.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
		out, err := load.CombinedOutput()
		wanted := []string{"Application protocol: h2", fmt.Sprintf(" %d succeeded, 0 failed", test.requests), fmt.Sprintf(" %d 2xx", test.requests)}
		if test.bytes > 0 {
			wanted = append(wanted, fmt.Sprintf("(%d) data", test.requests*test.bytes))
		}
		for _, want := range wanted {
			if err != nil || !bytes.Contains(out, []byte(want)) {
				t.Fatalf("h2load %q: %v; want %q in\n%s", args, err, want, out)
			}
		}
	}
}

func TestH2specFindsNoFault(t *testing.T) {
	testkit.FurtherVersion(t, "h2spec")
	h2spec := testkit.Installed(t, "h2spec", "bin/h2spec")
	t.Parallel()
	cert, port := testkit.NewAuthority(t, "ca").Issue(t, "localhost"), testkit.Ports(t, 1)[0]
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		time.Sleep(100 * time.Millisecond) // some cases expect that a stream outlasts their next frame
		_, _ = io.WriteString(w, "0123456789")
	}))
	n := testkit.NewNode(t, program, testkit.Address(t), testkit.Address(t))
	n.Configure(fmt.Sprintf("http: {listen: %q, drain: 0s}\nregistries:\n"+
		"  - {name: app, type: http, address: %q, listen: \"127.0.0.1:%s\", listen_tls: {cert: %q, key: %q}, http2: true}\n", n.Data, origin.URL, port, cert.CertFile, cert.KeyFile))
	n.Start()
	n.AwaitOK("http://" + n.Admin + "/readyz")
	out, err := exec.CommandContext(t.Context(), h2spec, "--tls", "--insecure", "--strict", "--timeout", "10", "--host", "127.0.0.1", "--port", port).CombinedOutput()
	if _, failures, _ := bytes.Cut(out, []byte("Failures:")); err != nil || !bytes.Contains(out, []byte(" passed, 0 skipped, 0 failed")) {
		t.Errorf("h2spec: %v\n%s\n%s", err, failures, out[max(0, len(out)-200):])
	}
}
