package e2e_test

import (
	"bytes"
	"context"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// chromium returns a command that runs Chromium without a window. In this
// browser, the name evil.test leads to 127.0.0.1. The caller must call end once
// the command has ended.
func chromium(ctx context.Context, t *testing.T, args ...string) (cmd *exec.Cmd, end func()) {
	t.Helper()
	testkit.Integration(t, "Chromium")
	path, err := exec.LookPath("chromium")
	if err != nil {
		testkit.Missing(t, "no chromium on the PATH; scripts/install/chromium installs it")
	}
	profile, err := os.MkdirTemp("", "edgecache-chromium-")
	if err != nil {
		t.Fatal(err)
	}
	args = append([]string{"--headless", "--disable-gpu", "--disable-quic", "--disable-dev-shm-usage", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--user-data-dir=" + profile,
		"--host-resolver-rules=MAP evil.test 127.0.0.1"}, args...)
	if os.Geteuid() == 0 { // as root, Chromium does not start with its sandbox
		args = append([]string{"--no-sandbox"}, args...)
	}
	cmd = exec.CommandContext(ctx, path, args...)
	cmd.WaitDelay = deadline
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd, func() {
		if cmd.Process != nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // processes that Chromium may have left behind
		}
		testkit.Eventually(t, "Chromium leaves its profile", func() error { return os.RemoveAll(profile) })
	}
}

// open loads a URL in Chromium, and returns the page after its scripts have run.
// They may also reach the other URLs.
func open(t *testing.T, url string, others ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*deadline)
	defer cancel()
	var page, said bytes.Buffer
	cmd, end := chromium(ctx, t, "--dump-dom", url)
	cmd.Stdout, cmd.Stderr = &page, &said
	err := startApart(t, cmd, append(others, url)...)
	if err == nil {
		err = cmd.Wait()
	}
	end()
	if err != nil || page.Len() == 0 {
		t.Fatalf("chromium %s: %v\n%s", url, err, &said)
	}
	return page.String()
}

func TestADocumentRunsNothingInABrowser(t *testing.T) {
	t.Parallel()
	const script = `<script>var x = new XMLHttpRequest(); x.open('POST', '/v1/invalidate', false);` +
		` x.setRequestHeader('Content-Type', 'application/json'); x.send(JSON.stringify({all: true})); document.title = 'it ran'</script>`
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `{"name": "web", "instances": [{"address": "10.0.0.1"}], "metadata": {"x": "%s"}}`, script)
	}))
	t.Cleanup(registry.Close)
	n := start(t, loopback+fmt.Sprintf(`registries: [{name: apps, type: httpjson, address: %q, path: "/{name}"}]`, registry.URL))
	// While Chromium starts, a fetch may not end in time.
	testkit.Until(t, "the node holds the document", func() bool { return n.get("/v1/services/web").status == http.StatusOK })
	for port, url := range map[string]string{"data": n.data, "admin": n.admin} {
		page := open(t, url+"/v1/services/web?view=document")
		if !strings.Contains(page, html.EscapeString(script[:8])) || strings.Contains(page, "it ran</title>") {
			t.Errorf("on the %s port the document is not shown as text: %s", port, page)
		}
	}
	n.wasNotInvalidated()
}

// wasNotInvalidated checks that no page has invalidated anything on the node.
// It sends one invalidation itself, and the node must not have counted any
// other.
func (n *node) wasNotInvalidated() {
	n.t.Helper()
	if a := n.ask(http.MethodPost, "/v1/invalidate", `{"all":true}`); a.status != 200 {
		n.t.Fatal(a)
	}
	if got := n.metric("edgecache_cache_invalidations_total"); got != 1 {
		n.t.Errorf("a page invalidated %v times", got-1)
	}
}

// attack is a page whose script sends a list of requests, and shows which
// answers it could read.
const attack = `<pre id="got"></pre><script>
for (const [method, url, type] of %s) {
	const x = new XMLHttpRequest();
	let got = "blocked";
	try {
		x.open(method, url, false);
		if (type) x.setRequestHeader("Content-Type", type);
		x.send(type ? '{"all":true}' : null);
		got = x.status + " " + x.responseText;
	} catch (e) {}
	document.getElementById("got").textContent += method + " " + url + ": " + got + "\n";
}
</script>`

func TestAPageOfAnotherSiteReadsNothing(t *testing.T) {
	t.Parallel()
	// This is DNS rebinding: a name that first led to the attacker's page now
	// leads to the node. The page is at /. Requests below /data and /admin are
	// forwarded to the node's ports, with the Host that the browser sent.
	var target atomic.Pointer[node]
	relay := func(port func(*node) string) http.Handler {
		return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
			to, err := url.Parse(port(target.Load()))
			if err != nil {
				t.Error(err)
				return
			}
			r.SetURL(to)
			r.Out.Host = r.In.Host
		}}
	}
	site := http.NewServeMux()
	site.Handle("/data/", http.StripPrefix("/data", relay(func(n *node) string { return n.data })))
	site.Handle("/admin/", http.StripPrefix("/admin", relay(func(n *node) string { return n.admin })))
	site.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		n := target.Load()
		fmt.Fprintf(w, "<!DOCTYPE html>"+attack, fmt.Sprintf(`[["GET", "/data/v1/services/web"], ["GET", "%s/v1/services/web"],
			["GET", "/admin/v1/status"], ["POST", "/admin/v1/invalidate", "application/json"],
			["GET", "%s/v1/status"], ["POST", "%[2]s/v1/invalidate", "text/plain"], ["POST", "%[2]s/v1/invalidate", "application/json"]]`, n.data, n.admin))
	})
	server := httptest.NewServer(site)
	t.Cleanup(server.Close)
	_, port, _ := strings.Cut(strings.TrimPrefix(server.URL, "http://"), ":")
	origin := "http://evil.test:" + port

	const services = `{services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]}]}`
	for name, c := range map[string]struct {
		http string
		read int // answers that the page can read, by its own name and by the node's address
	}{
		"as it is by default": {"", 0},
		"if it may":           {fmt.Sprintf(", hosts: [evil.test], cors: [%q]", origin), 2},
	} {
		t.Run(name, func(t *testing.T) {
			config := configure(t, strings.Replace(loopback, "drain: 0s", "drain: 0s"+c.http, 1)+
				"registries: [{name: services, type: file, path: services.yaml}]")
			testkit.WriteFile(t, strings.TrimSuffix(config, "edgecache.yaml")+"services.yaml", services)
			n := startAt(t, program, config)
			target.Store(n)
			page := open(t, origin+"/", n.data, n.admin)
			if tried, read := strings.Count(page, "T "), strings.Count(page, `: 200 {`); tried < 7 || read != c.read || strings.Count(page, `"10.0.0.1"`) != c.read {
				t.Errorf("it read %d of %d, want %d: %s", read, tried, c.read, page)
			}
			n.wasNotInvalidated()
		})
	}
}
