package node

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

// originOf starts an origin that answers each request with a text.
func originOf(t *testing.T, text string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, text) }))
	t.Cleanup(s.Close)
	return s.URL
}

func dialMirror(t *testing.T, address string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	return c
}

func expectBody(t *testing.T, c net.Conn, want string) {
	t.Helper()
	expectBodyAt(t, c, "/a", want)
}

func expectBodyAt(t *testing.T, c net.Conn, target, want string) {
	t.Helper()
	io.WriteString(c, "GET "+target+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatalf("%v, want %q", err, want)
	}
	if got, err := io.ReadAll(resp.Body); err != nil || string(got) != want {
		t.Fatalf("%d %q, %v, want %q", resp.StatusCode, got, err, want)
	}
}

// withMirrors returns a configuration with a mirror for each name, origin and address.
func withMirrors(mirrors ...[3]string) string {
	var list []string
	for _, m := range mirrors {
		list = append(list, fmt.Sprintf("{name: %s, type: http, address: %q, listen: %q}", m[0], m[1], m[2]))
	}
	return "http: {listen: \"127.0.0.1:0\", drain: 0s}\nregistries: [" + strings.Join(list, ", ") + "]\n"
}

func TestAReloadChangesAllMirrorsOrNone(t *testing.T) {
	t.Parallel()
	red, blue, ports := originOf(t, "red"), originOf(t, "blue"), testkit.Ports(t, 2)
	first, second := "127.0.0.1:"+ports[0], "127.0.0.1:"+ports[1]
	n := openFleetNode(t, "edge", withMirrors([3]string{"a", red, first}))
	reload := func(mirrors ...[3]string) error {
		testkit.WriteFile(t, n.file, n.head+withMirrors(mirrors...))
		return n.reload(t.Context())
	}
	kept := dialMirror(t, first)
	expectBody(t, kept, "red")

	taken := strings.TrimPrefix(red, "http://")
	err := reload([3]string{"a", blue, first}, [3]string{"b", blue, second}, [3]string{"c", blue, taken})
	if err == nil || !strings.Contains(err.Error(), "set registries.c.listen to a free one") || len(n.Status().Mirrors) != 1 {
		t.Fatalf("with a port that is taken: %v, %v", err, n.Status().Mirrors)
	}
	expectBody(t, kept, "red")

	if err := reload([3]string{"a", blue, first}, [3]string{"b", red, second}); err != nil { // the refused reload has given its port back
		t.Fatal(err)
	}
	expectBody(t, kept, "blue")
	expectBody(t, dialMirror(t, second), "red")

	if err := reload([3]string{"a", blue, second}, [3]string{"renamed", red, first}); err != nil {
		t.Fatal(err)
	}
	expectBody(t, dialMirror(t, first), "red")
	expectBody(t, dialMirror(t, second), "blue")

	if err := reload(); err != nil || n.Status().Mirrors != nil {
		t.Fatal(err, n.Status().Mirrors)
	}
	testkit.Listen(t, first).Close() // a removed mirror has given its port back
}

func TestAWriteThroughAMirrorEndsWhileTheNodeStops(t *testing.T) {
	t.Parallel()
	came, release := make(chan struct{}), make(chan struct{})
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		close(came)
		<-release
		w.WriteHeader(http.StatusCreated)
	}))
	defer origin.Close()
	n := openFleetNode(t, "edge", withMirrors([3]string{"a", origin.URL, "127.0.0.1:0"}))
	address := n.Status().Mirrors[0].Listen
	c, idle := dialMirror(t, address), dialMirror(t, address)
	io.WriteString(c, "DELETE /a HTTP/1.1\r\nHost: localhost\r\n\r\n")
	<-came
	testkit.Until(t, "both are connected", func() bool { return n.mirrors.list()[0].server.Stats().Connections == 2 })
	began, drained := time.Now(), make(chan error)
	go func() { drained <- n.drain(t.Context()) }()
	if _, err := idle.Read(make([]byte, 1)); os.IsTimeout(err) {
		t.Error("the port has not begun to close")
	}
	close(release)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	inTime := time.Since(began) < time.Second // otherwise the node was right to cut the write off
	if err := <-drained; err != nil {
		t.Error(err)
	}
	if inTime && (err != nil || resp.StatusCode != http.StatusCreated || !resp.Close || n.cache.Stats().Invalidations != 1) {
		t.Errorf("%+v, %v, %d invalidations", resp, err, n.cache.Stats().Invalidations)
	}
}

func TestAReloadGivesAMirrorACertificate(t *testing.T) {
	t.Parallel()
	ca := testkit.NewAuthority(t, "ca")
	cert, plain := ca.Issue(t, "node"), withMirrors([3]string{"a", originOf(t, "red"), "127.0.0.1:0"})
	n := openFleetNode(t, "edge", plain)
	address, before := n.Status().Mirrors[0].Listen, n.mirrors.certificateEnd()
	secure := fmt.Sprintf("type: http, listen_tls: {cert: %q, key: %q}", cert.CertFile, cert.KeyFile)
	testkit.WriteFile(t, n.file, n.head+strings.Replace(plain, "type: http", secure, 1))
	if err := n.reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := tls.Client(dialMirror(t, address), &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1"})
	expectBody(t, c, "red")
	if after := n.mirrors.certificateEnd(); !before.IsZero() || !after.Equal(c.ConnectionState().PeerCertificates[0].NotAfter) {
		t.Errorf("the certificate ends %v before the reload, and %v after it", before, after)
	}
}

func TestMirrorsJoinAndLeaveASharedPort(t *testing.T) {
	t.Parallel()
	red, blue, at := originOf(t, "red"), originOf(t, "blue"), "127.0.0.1:"+testkit.Ports(t, 1)[0]
	a, b := [3]string{"a", red, at}, [3]string{"b", blue, at}
	n := openFleetNode(t, "edge", withMirrors(a))
	reload := func(text string) {
		t.Helper()
		testkit.WriteFile(t, n.file, n.head+text)
		if err := n.reload(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	kept := dialMirror(t, at)
	expectBody(t, kept, "red")
	reload(withMirrors(b, a))
	expectBodyAt(t, kept, red, "red")
	expectBodyAt(t, kept, blue, "blue")
	reload(withMirrors(b))
	expectBody(t, kept, "blue")

	ca := testkit.NewAuthority(t, "ca")
	cert := ca.Issue(t, "node")
	secure := fmt.Sprintf("type: http, listen_tls: {cert: %q, key: %q}", cert.CertFile, cert.KeyFile)
	testkit.WriteFile(t, n.file, n.head+strings.Replace(withMirrors(a, b), "type: http", secure, 1))
	if err := n.reload(t.Context()); err == nil || !strings.Contains(err.Error(), "only one of the two has TLS") {
		t.Errorf("with TLS for one of two: %v", err)
	}
	reload(strings.ReplaceAll(withMirrors(a, b), "type: http", secure))
	expectBodyAt(t, kept, red, otherSecurity)
	c := tls.Client(dialMirror(t, at), &tls.Config{RootCAs: ca.Pool(), ServerName: "127.0.0.1"})
	expectBodyAt(t, c, red, "red")
	expectBodyAt(t, c, blue, "blue")
}

func TestFollowingTheAdviceOfAProfileKeepsAnIndexsFiles(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, "http://%s/a.whl", r.Host)
	}))
	with := func(profile string) string {
		return openPort + fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", profile: %q}]`, origin.URL, profile)
	}
	n := openFleetNode(t, "alone", with(""))
	n.mustAnswer(t, "200 "+origin.URL+"/a.whl", "GET /simple/a/")
	n.reconfigure(t, with(n.Status().Mirrors[0].AdvisedProfile))
	n.mustAnswer(t, "200 http://"+n.Status().Mirrors[0].Listen+"/a.whl", "GET /simple/a/")
	if advised := n.Status().Mirrors[0].AdvisedProfile; advised != "" {
		t.Errorf("the profile %s is still advised", advised)
	}
}

func TestOnlyTheOperatorsPatternsAreReportedAsUnmatched(t *testing.T) {
	t.Parallel()
	for _, profile := range config.Profiles() {
		n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: api, type: http, address: "http://127.0.0.1:1",
  listen: "127.0.0.1:0", profile: %s, ttl: 1m, rules: [{path: /mine, pass: true}]}]`, profile))
		if got := n.unmatched(); len(got) != 1 || got[0].Value != "/mine" {
			t.Errorf("%s: %v", profile, got)
		}
	}
}
