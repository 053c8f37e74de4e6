//go:build linux

package jobs_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These are the addresses of a job's people. All have a part of the loopback, or appear only in headers.
const (
	insider       = "127.0.0.1" // the caches themselves
	trustedProxy  = "127.0.0.2"
	outsider      = "127.0.0.3"
	insiderByVPN  = "10.0.0.7"
	outsiderByWeb = "203.0.113.9"
)

// officeNetwork has the addresses that chromium.mjs gives to its people.
var officeNetwork = netip.MustParsePrefix("127.0.1.0/24")

// archivePath has an endless number of pages, for a crawler.
const archivePath = "/archive/"

// serve returns the web server before the application. It keeps outsiders from the page of the office, has
// one-time links and an archive, and logs the requests that must not be repeated.
func (a application) serve(o *origin) http.Handler {
	forBrowser, err := json.Marshal(map[string]any{"pages": a.pages, "password": password})
	must(o.t, err)
	testkit.WriteFile(o.t, filepath.Join(o.dir, "site.json"), string(forBrowser))
	var backend http.Handler
	withProcessor(working, func() { backend = a.start(o) })
	office := o.proxyTo(strings.TrimPrefix(o.backend, "http://"))
	office.ModifyResponse = func(res *http.Response) error {
		res.Header.Set("Cache-Control", "private") // the manual demands it of a page that depends on the address
		return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			o.logOnce(r)
		}
		switch path := r.URL.Path; {
		case strings.HasPrefix(path, probePath):
			http.NotFound(w, r)
		case strings.HasPrefix(path, "/confirm") && o.logOnce(r) > 1:
			o.leaked.Store(fmt.Sprintf("the one-time link %s has come again, with %q", r.URL, r.Header), true)
			http.Error(w, "This link is spent.", http.StatusGone)
		case strings.HasPrefix(path, "/confirm"), strings.HasPrefix(path, archivePath):
			w.Header().Set("Cache-Control", "private, no-store")
			fmt.Fprint(w, `<!doctype html><link rel=icon href="data:,">Welcome.`)
		case path == "/" && path != a.pages["home"]: // as the web server before the application would
			http.Redirect(w, r, a.pages["home"], http.StatusFound)
		case path != a.pages["office"] && !strings.HasPrefix(path, a.pages["office"]+"/"): // its data lies below it
			backend.ServeHTTP(w, r)
		case isFromOffice(r):
			office.ServeHTTP(w, r)
		default:
			http.Error(w, "Only for the office.", http.StatusForbidden)
		}
	})
}

// isFromOffice believes the cache's headers. A request without them comes from the cache's own address, which is inside.
func isFromOffice(r *http.Request) bool {
	first, _, _ := strings.Cut(cmp.Or(r.Header.Get("X-Real-IP"), r.Header.Get("X-Forwarded-For"), insider), ",")
	address, err := netip.ParseAddr(first)
	return err == nil && (first == insider || officeNetwork.Contains(address) || address.IsPrivate())
}

// logOnce notes a request that no cache may repeat, and returns how often it has come.
func (o *origin) logOnce(r *http.Request) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	request := r.Method + " " + r.RequestURI
	o.unrepeatable[request]++
	return o.unrepeatable[request]
}
