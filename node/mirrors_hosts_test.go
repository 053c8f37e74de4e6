package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// versionedOrigin tells its version in a header, so that the answer to a HEAD has it too.
func versionedOrigin(t *testing.T, version *atomic.Int32, cacheControl string) *httptest.Server {
	return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/robots.txt" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Cache-Control", cacheControl)
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Version", fmt.Sprint(version.Load()))
		fmt.Fprint(w, strings.TrimPrefix(r.URL.Path, "/"))
	}))
}

// versions returns for each request, such as "GET a.example/about", the version that a mirror answers with, or - for an error.
func (f fleetNode) versions(t *testing.T, port int, requests ...string) (versions string) {
	t.Helper()
	for _, request := range requests {
		method, url, _ := strings.Cut(request, " ")
		host, path, _ := strings.Cut(url, "/")
		req, _ := http.NewRequest(method, "http://"+f.Status().Mirrors[port].Listen+"/"+path, nil)
		req.Host, req.Close = host, true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode == http.StatusOK {
			versions += resp.Header.Get("Version")
		} else {
			versions += "-"
		}
	}
	return versions
}

func (f fleetNode) erase(t *testing.T, sel client.Selectors, wait registry.Level) (client.Confirmation, error) {
	o := client.Options{Address: f.Addrs().Admin}
	if files, _ := filepath.Glob(filepath.Join(f.config.Node.DataDir, "admin-*.token")); files != nil {
		token, _ := os.ReadFile(files[0]) // without it, the node refuses the call
		o.Token = strings.TrimSpace(string(token))
	}
	c, err := client.New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.Invalidate(t.Context(), sel, client.InvalidateOptions{Mode: "hard", Wait: wait, Count: true, Timeout: testkit.Patience})
}

const twoHosts = `preserve_host: true, server_names: [a.example, b.example], retries: 0`

func TestAURLsHostNarrowsAnInvalidationOnMembersAndLeaves(t *testing.T) {
	t.Parallel()
	var version atomic.Int32
	origin := versionedOrigin(t, &version, "max-age=3600")
	f := openMirroredFleet(t, fmt.Sprintf("address: %q, %s, rules: [{path: /about, drop_parameters: [utm]}]", origin.URL, twoHosts))
	requests := []string{"GET a.example/about", "GET a.example:8443/about", "HEAD a.example/head", "GET a.example/key?token=s3cret", "GET a.example/other",
		"GET b.example/about", "HEAD b.example/head", "GET b.example/key?token=s3cret"}
	expect := func(want string) {
		t.Helper()
		for _, n := range f.all() {
			testkit.Eventually(t, "the versions "+want, func() error {
				if got := n.versions(t, 0, requests...); got != want {
					return fmt.Errorf("%s has %s", n.options.Name, got)
				}
				return nil
			})
		}
	}
	erase := func(sel client.Selectors) {
		t.Helper()
		version.Add(1)
		if _, err := f.second.erase(t, sel, registry.LevelAll); err != nil {
			t.Fatal(err)
		}
	}
	expect("00000000")
	erase(client.Selectors{URLs: []string{"https://a.example/about?utm=1", "http://a.example/head", "http://a.example/key?token=s3cret"}})
	expect("11110000")
	erase(client.Selectors{Prefixes: []string{"http://b.example/"}})
	expect("11110222")
	erase(client.Selectors{URLs: []string{"/about"}})
	expect("33110322")
}

func TestAnInvalidationOfOneHostSparesTheRestAlsoAfterARestart(t *testing.T) {
	t.Parallel()
	var version atomic.Int32
	origin := versionedOrigin(t, &version, "max-age=3600")
	text := openPort + fmt.Sprintf(`registries: [{name: site, type: http, address: %q, listen: "127.0.0.1:0", %s},
  {name: unrelated, type: http, address: %[1]q, listen: "127.0.0.1:%[3]s"}]`, origin.URL, twoHosts, testkit.Ports(t, 1)[0])
	n := openFleetNode(t, "alone", text)
	read := func() string {
		return n.versions(t, 0, "GET a.example/about", "GET b.example/about") + n.versions(t, 1, "GET localhost/about")
	}
	read()
	n.Close() // so that the disk has the entries
	n = n.opened(t, text)
	read()
	done, err := n.erase(t, client.Selectors{Prefixes: []string{"http://a.example/"}}, "")
	if err != nil || *done.Matched != 1 || !slices.Equal(done.Covered, []registry.CoveredURLs{{Registry: "site", Host: "a.example", Prefix: "/"}}) {
		t.Fatalf("%+v, %v", done, err)
	}
	if _, err := n.erase(t, client.Selectors{URLs: []string{"http://c.example/about"}, Registry: "site"}, ""); err == nil || !strings.Contains(err.Error(), "c.example is not in server_names") {
		t.Errorf("for a host that the mirror does not serve: %v", err)
	}
	version.Add(1)
	n.Close()
	n = n.opened(t, text)
	if got := read(); got != "100" {
		t.Errorf("the versions are %s", got)
	}
}

func TestAnInvalidationOfOneHostErasesOnlyThatHostsCopyOfTheStranger(t *testing.T) {
	t.Parallel()
	origin := versionedOrigin(t, new(atomic.Int32), "private")
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: site, type: http, profile: site, address: %q, listen: "127.0.0.1:0", %s}]`, origin.URL, twoHosts))
	testkit.Until(t, "the stranger's copies", func() bool {
		n.versions(t, 0, "GET a.example/", "GET b.example/")
		copies := 0
		for rec := range n.cache.AllRecords("site") {
			if strings.HasPrefix(rec.Key.Name, "#") && mirror.IsStrangersCopy(rec) {
				copies++
			}
		}
		return copies == 2
	})
	origin.Close()
	if _, err := n.erase(t, client.Selectors{URLs: []string{"http://a.example/"}}, ""); err != nil {
		t.Fatal(err)
	}
	if got := n.versions(t, 0, "GET a.example/", "GET b.example/"); got != "-0" {
		t.Errorf("in the outage, the versions are %s", got)
	}
}
