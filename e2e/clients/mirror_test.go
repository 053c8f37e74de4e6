package clients_test

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/eureka"
)

// A mirror is a node in front of an origin.
type mirror struct {
	*node
	t    *testing.T
	host string
	url  string
}

// startMirror starts a node whose mirror has these further keys.
func startMirror(t *testing.T, origin, keys string) *mirror {
	m := &mirror{node: newNode(t), t: t, host: freeAddress(t)}
	m.url = "http://" + m.host
	m.serve(fmt.Sprintf("store: {min_free: 0%%}\nregistries: [{name: mirror, type: http, address: %q, listen: %q, %s}]", origin, m.host, keys))
	return m
}

func (m *mirror) wait() {
	m.Await("the node is ready", func() error { return answers("http://" + m.Admin + "/readyz") })
}

// outlasts reads, stops the origin, kills the node and starts it again, and reads once more.
func (m *mirror) outlasts(stopOrigin func(), read func() string, want ...string) {
	m.t.Helper()
	check := func(when string) {
		m.t.Helper()
		got := read()
		for _, part := range want {
			if !strings.Contains(got, part) {
				m.t.Fatalf("%s, the client's output lacks %q:\n%s", when, part, got)
			}
		}
	}
	check("while the origin works")
	stopOrigin()
	m.crash()
	m.Start()
	m.wait()
	check("without the origin, after a crash")
}

// crash kills the node once its entries are on disk.
func (m *mirror) crash() {
	m.AwaitMetric("edgecache_cache_disk_pending", 0)
	<-time.After(2 * time.Second) // the store syncs its last writes in the background
	m.Kill()
}

// client runs a program in a new home with these files, so that it has no cache of its own
// and no settings that lead to other servers.
func client(t *testing.T, files map[string]string, env []string, args ...string) string {
	t.Helper()
	home := t.TempDir()
	for name, content := range files {
		testkit.WriteFile(t, filepath.Join(home, name), content)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*deadline)
	defer cancel()
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = home, append([]string{"HOME=" + home, "PATH=" + os.Getenv("PATH")}, env...)
	cmd.WaitDelay = deadline // a child of a killed script may keep the output open
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return string(out)
}

func testdata(t *testing.T, name string) string {
	path, err := filepath.Abs(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// static starts an origin that has these bodies at these raw paths, and says nothing
// about caching.
func static(t *testing.T, bodies map[string]string) *httptest.Server {
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, ok := bodies[r.URL.EscapedPath()]; ok {
			fmt.Fprint(w, body)
		} else {
			http.NotFound(w, r)
		}
	}))
	return origin
}

// No real schema registry can be installed from the usual package registries without
// building it, so this origin answers as Confluent's API is documented.
func TestConfluentsClientThroughAMirror(t *testing.T) {
	t.Parallel()
	python, env := testkit.Installed(t, "mcp-sdk", "bin", "python"), []string{"PYTHONPATH=" + testkit.Installed(t, "schema-client")}
	var registered atomic.Bool
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const subject, version = "/subjects/shop%2Forders-value/versions", `{"subject": "shop/orders-value", "id": 1, "version": 1, "schema": "\"string\""}`
		w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
		switch path := r.URL.EscapedPath(); {
		case r.Method == http.MethodPost && path == subject:
			registered.Store(true)
			fmt.Fprint(w, version)
		case path == "/subjects":
			fmt.Fprint(w, map[bool]string{false: `[]`, true: `["shop/orders-value"]`}[registered.Load()])
		case registered.Load() && (path == "/schemas/ids/1" || path == subject+"/latest"):
			fmt.Fprint(w, version)
		default:
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"error_code": 40401, "message": "Subject not found."}`)
		}
	}))
	m := startMirror(t, origin.URL, `rules: [{path: "/schemas/ids/*", ttl: 24h}, {path: "/subjects*", ttl: 1h, invalidate: [/subjects]}]`)
	run := func(what string) string {
		return client(t, nil, env, python, testdata(t, "mirror_schemas.py"), what, m.url)
	}
	if got := run("write"); !strings.Contains(got, "before: []\nregistered: 1") {
		t.Fatal(got)
	}
	m.outlasts(origin.Close, func() string { return run("read") }, `by id: "string"`, "latest: 1", "subjects: ['shop/orders-value']", "absent: 40401")
}

func TestPyJWTThroughAMirror(t *testing.T) {
	t.Parallel()
	python := testkit.Installed(t, "mcp-sdk", "bin", "python")
	key, encode := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), base64.RawURLEncoding.EncodeToString
	token := encode([]byte(`{"alg":"EdDSA","kid":"one"}`)) + "." + encode([]byte(`{"sub":"alice"}`))
	token += "." + encode(ed25519.Sign(key, []byte(token)))
	origin := static(t, map[string]string{"/.well-known/jwks.json": fmt.Sprintf(`{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "one", "x": %q}]}`, encode(key[ed25519.SeedSize:]))})
	m := startMirror(t, origin.URL, "")
	m.outlasts(origin.Close, func() string {
		return client(t, nil, nil, python, testdata(t, "mirror_keys.py"), m.url+"/.well-known/jwks.json", token)
	}, "subject: alice")
}

func TestEurekasClientThroughAMirror(t *testing.T) {
	t.Parallel()
	origin := eureka.Start(t, freeAddress(t))
	m := startMirror(t, strings.TrimSuffix(origin.URL, "/eureka"), "")
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*deadline)
	defer cancel()
	// One JVM runs all clients, because its start is costly. With a file of hosts it asks no resolver.
	java := exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Djdk.net.hosts.file="+testkit.Files(t, "hosts", "127.0.0.1 "+host),
		"-cp", filepath.Join(testkit.Installed(t, "eureka"), "*"), testdata(t, "MirrorEureka.java"), m.url+"/eureka/")
	in, _ := java.StdinPipe() // these fail only for a command that has begun
	out, _ := java.StdoutPipe()
	java.Stderr = java.Stdout
	if err := java.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); _ = java.Wait() }() // the error says that it was killed
	lines := bufio.NewScanner(out)
	run := func(what string) (log string) {
		for fmt.Fprintln(in, what); lines.Scan() && !strings.HasPrefix(lines.Text(), "knows: "); {
			log += lines.Text() + "\n"
		}
		return log[max(0, len(log)-4000):] + lines.Text()
	}
	if got := run("write"); !strings.HasSuffix(got, "knows: nothing") { // it fetches before it registers
		t.Fatal(got)
	}
	m.outlasts(origin.Stop, func() string { return run("read") }, "knows: shop at 8080")
}
