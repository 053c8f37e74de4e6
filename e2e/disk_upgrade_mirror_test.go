package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A storedRead is a request whose response a release stores.
type storedRead struct {
	since        string // the first release that stores it
	path         string
	cacheControl string
	size         int
	header       []string
}

const forAnHour = "public, max-age=3600"

// storedReads has a body of each size that has its own form on disk, and each kind of cache key.
var storedReads = []storedRead{
	{testkit.Release03, "/short", forAnHour, 100, nil},
	{testkit.Release03, "/query?b=2&a=%2F", forAnHour, 100, nil},
	{testkit.Release03, "/20KiB", forAnHour, 20 << 10, nil},
	{testkit.Release03, "/100KiB", forAnHour, 100 << 10, nil},
	{testkit.Release04, "/2.5MiB", forAnHour, 2560 << 10, nil},
	{testkit.Release03, "/negotiated", forAnHour, 100, []string{"Accept", "application/json"}},
	{testkit.Release04, "/traced", forAnHour, 100, []string{"X-Transaction-Id", "7"}},
	{testkit.Release03, "/account", "max-age=3600", 100, []string{"Authorization", "Bearer of-alice"}},
	{testkit.Release07, "/content/last-copy.tgz", "private", 100, nil},
}

// A storedOrigin answers the reads that a release stores.
type storedOrigin struct {
	*mirrored
	release release
	reads   []storedRead
}

func newStoredOrigin(t *testing.T, r release) *storedOrigin {
	o := &storedOrigin{mirrored: startMirrors(t, 0, nil), release: r}
	for _, read := range storedReads {
		if r.since(read.since) {
			o.reads = append(o.reads, read)
			path, _, _ := strings.Cut(read.path, "?")
			o.origin.HandleFunc(path, read.serve)
		}
	}
	return o
}

func (s storedRead) body() string { return s.path + static()[:s.size] }

func (s storedRead) serve(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Control", s.cacheControl)
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Etag", `"1"`)
	fmt.Fprint(w, s.body())
}

// entry returns the mirror, as the release's manual has it.
func (o *storedOrigin) entry(listen string) string {
	rules := ""
	if o.release.since(testkit.Release07) {
		rules = `, rules: [{path: "/content/*", content: file}]`
	}
	return fmt.Sprintf(`{name: api, type: http, address: "http://%s", listen: %q, rate: 0, credentials: separate%s}`, o.origin.address, listen, rules)
}

// isServedAt demands each whole response from a mirror.
func (o *storedOrigin) isServedAt(listen string) {
	o.t.Helper()
	for _, read := range o.reads {
		if got := o.read("http://"+listen+read.path, read.header...); got.err != nil || got.status != http.StatusOK || got.body != read.body() {
			o.t.Errorf("%s: %v", read.path, got)
		}
	}
}

// Only an outage is judged, because this build may ask a working origin before it trusts the entry of a release.
func TestTheResponsesOfEachReleaseAreServedInAnOutage(t *testing.T) {
	withEachRelease(t, testkit.Release03, func(t *testing.T, r release) {
		o, listen := newStoredOrigin(t, r), testkit.Address(t)
		withdrawn := storedRead{path: "/withdrawn", cacheControl: forAnHour}
		o.origin.HandleFunc(withdrawn.path, withdrawn.serve)
		n := r.start(t, loopback+"registries: ["+o.entry(listen)+"]\n")
		o.isServedAt(listen)
		o.read("http://" + listen + withdrawn.path)
		n.awaitWritten(len(o.reads) + 1)
		o.origin.down()
		n.obeys("invalidate", "--registry", "api", "--prefix", withdrawn.path, "--mode", "hard")

		n.upgraded()
		o.client.CloseIdleConnections()
		o.isServedAt(listen)
		if got := o.read("http://"+listen+"/account", "Authorization", "Bearer of-bob"); got.status != http.StatusBadGateway {
			t.Errorf("the response to another credential: %v", got)
		}
		if got := o.read("http://" + listen + withdrawn.path); got.status != http.StatusBadGateway {
			t.Errorf("a response that the release has invalidated hard: %v", got)
		}
	})
}

// Erasing an item makes a hole in its segment, so the release and this build each erase one between others.
func TestTheSegmentsOfEachReleaseAreServedAndErased(t *testing.T) {
	withEachRelease(t, testkit.Release09, func(t *testing.T, r release) {
		o, listen := &storedOrigin{mirrored: startMirrors(t, 0, nil), release: r}, testkit.Address(t)
		for i, size := range []int{17 << 10, 40 << 10, 100 << 10, 30<<10 + 1, 250 << 10} {
			page := storedRead{path: fmt.Sprint("/page-", i), cacheControl: forAnHour, size: size}
			o.origin.HandleFunc(page.path, page.serve)
			o.reads = append(o.reads, page)
		}
		n := r.start(t, loopback+"registries: ["+o.entry(listen)+"]\n")
		o.isServedAt(listen)
		n.awaitWritten(len(o.reads))
		if _, err := os.Stat(filepath.Join(n.dataDir(), "bodies", "segments", "table")); err != nil {
			t.Skip("this file system gets no segments:", err)
		}
		o.origin.down()

		var erased []string
		erase := func(i int) {
			n.obeys("invalidate", "--registry", "api", "--prefix", o.reads[i].path, "--mode", "hard")
			erased = append(erased, o.reads[i].path)
			o.reads = slices.Delete(o.reads, i, i+1)
		}
		servesTheRest := func() {
			t.Helper()
			o.client.CloseIdleConnections()
			o.isServedAt(listen)
			for _, path := range erased {
				if got := o.read("http://" + listen + path); got.status != http.StatusBadGateway {
					t.Errorf("%s is erased: %v", path, got)
				}
			}
		}
		erase(1)
		n = n.upgraded()
		servesTheRest()
		erase(2)
		servesTheRest()
		if r.commit == testkit.LastRelease {
			n.rolledBack(r)
			servesTheRest()
		}
	})
}

func TestThePublicPagesOfEachReleasesSiteAreServedInAnOutage(t *testing.T) {
	withEachRelease(t, testkit.Release06, func(t *testing.T, r release) {
		m, listen := startMirrors(t, 0, nil), testkit.Address(t)
		const page = "<!doctype html><title>Shop</title>"
		m.origin.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Cache-Control", forAnHour)
			fmt.Fprint(w, page)
		})
		view := func() {
			t.Helper()
			if got := m.read("http://"+listen+"/", "Accept", "text/html", "Sec-Fetch-Dest", "document", "Sec-Fetch-Mode", "navigate"); got.body != page {
				t.Fatal(got)
			}
		}
		n := r.start(t, loopback+fmt.Sprintf("registries: [{name: shop, type: http, profile: site, address: \"http://%s\", listen: %q}]\n", m.origin.address, listen))
		view()
		n.awaitWritten(1)
		m.origin.down()

		n.upgraded()
		m.client.CloseIdleConnections()
		view()
	})
}

// The entries have the digest of the first server, which only the release's list of former servers still knows.
func TestTheResponsesOfAServerThatLeftUnderAReleaseAreServedInAnOutage(t *testing.T) {
	withEachRelease(t, testkit.Release06, func(t *testing.T, r release) {
		o, listen, second := newStoredOrigin(t, r), testkit.Address(t), "http://"+testkit.Address(t)
		first := "http://" + o.origin.address
		withServers := func(addresses string) string {
			return loopback + "registries: [" + strings.Replace(o.entry(listen), `"`+first+`"`, addresses, 1) + "]\n"
		}
		n := r.start(t, withServers(fmt.Sprintf("[%q]", first)))
		o.isServedAt(listen)
		n.awaitWritten(len(o.reads))
		o.origin.down()
		for _, servers := range []string{fmt.Sprintf("[%q, %q]", first, second), fmt.Sprintf("[%q]", second)} {
			n.stop()
			testkit.WriteFile(t, n.config, withServers(servers))
			n = n.again()
		}

		n.upgraded()
		o.client.CloseIdleConnections()
		o.isServedAt(listen)
	})
}
