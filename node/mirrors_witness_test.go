package node

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A changingOrigin answers with the version of all its URLs, which each write raises.
type changingOrigin struct {
	*httptest.Server
	mu      sync.Mutex
	version int
	refused map[string]int // statuses, by credential or by path
}

func newChangingOrigin(t *testing.T) *changingOrigin {
	o := &changingOrigin{refused: map[string]int{}}
	o.Server = testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o.mu.Lock()
		defer o.mu.Unlock()
		user := r.Header.Get("Authorization")
		if r.Method != http.MethodGet {
			o.version++
		}
		switch status := max(o.refused[user], o.refused[r.URL.Path]); {
		case r.URL.Path == "/ready":
			fmt.Fprint(w, "ready")
		case strings.HasPrefix(user, "made-up"):
			w.WriteHeader(http.StatusUnauthorized)
		case status != 0:
			http.Error(w, "no", status)
		default:
			w.Header().Set("Cache-Control", "public, max-age=3600")
			w.Header().Set("Vary", "Accept-Language")
			fmt.Fprint(w, "v", o.version)
		}
	}))
	return o
}

func (o *changingOrigin) refuse(credentialOrPath string, status int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refused[credentialOrPath] = status
}

func (o *changingOrigin) change() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.version++
}

func (f mirroredFleet) all() []fleetNode { return []fleetNode{f.first, f.second, f.leaf} }

// leadLeafTo gives the leaf a way to the origin, for the requests that pass.
func (f *mirroredFleet) leadLeafTo(t *testing.T, origin string) {
	text, _ := os.ReadFile(f.leaf.file)
	testkit.WriteFile(t, f.leaf.file, strings.Replace(string(text), "{name: api, ", fmt.Sprintf("{name: api, address: %q, ", origin), 1))
	f.leaf = f.leaf.restarted(t)
	testkit.Until(t, "a synced leaf", f.leaf.synced)
}

// lacks fails if a file of the data directory has a secret.
func (f fleetNode) lacks(t *testing.T, secret string) {
	t.Helper()
	_ = filepath.WalkDir(f.config.Node.DataDir, func(path string, _ fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(secret)) {
			t.Errorf("%s has %s", path, secret)
		}
		return nil
	})
}

func TestA401EndsItsCredentialOnNodesThatHaveNotSeenIt(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{"credentials: private", "credentials: separate", "credentials: private, website: true"} {
		for _, request := range []string{"GET /other", "GET /passes", "POST /other"} {
			t.Run(keys+", "+request, func(t *testing.T) {
				t.Parallel()
				origin := newChangingOrigin(t)
				f := openMirroredFleet(t, fmt.Sprintf("address: %q, rules: [{path: /passes, pass: true}], %s", origin.URL, keys))
				holders := []fleetNode{f.first}
				if !strings.Contains(keys, "separate") {
					holders = append(holders, f.leaf)
				}
				ann, bob := []string{"Authorization", "ann", "X-Client", "1", "Cookie", "a=1"}, []string{"Authorization", "bob"}
				for _, n := range holders {
					n.mustAnswer(t, "200 v0", "GET /a", ann...)
					n.mustAnswer(t, "200 v0", "GET /a", bob...)
				}
				f.first = f.first.restarted(t) // so that only its disk knows the credential
				holders[0] = f.first
				testkit.Until(t, "synced nodes", func() bool { return f.first.synced() && f.second.synced() && f.leaf.synced() })
				origin.refuse("ann", http.StatusUnauthorized)
				f.second.mustAnswer(t, "401 no", request, "Authorization", "ann")
				origin.Close()
				for _, n := range holders {
					n.willAnswer(t, "502 ", "GET /a", ann...)
					n.willAnswer(t, "200 v0", "GET /a", bob...)
				}
				f.first.restarted(t).mustAnswer(t, "502 ", "GET /a", ann...)
			})
		}
	}
}

func TestA401ThatOnlyALeafHasSeenEndsTheMembersEntries(t *testing.T) {
	t.Parallel()
	for credentials, request := range map[string]string{"private": "POST /other", "separate": "GET /other"} {
		t.Run(credentials, func(t *testing.T) {
			t.Parallel()
			origin := newChangingOrigin(t)
			f := openMirroredFleet(t, fmt.Sprintf("address: %q, credentials: %s", origin.URL, credentials))
			f.leadLeafTo(t, origin.URL)
			f.second.mustAnswer(t, "200 v0", "GET /a", "Authorization", "ann")
			origin.refuse("ann", http.StatusUnauthorized)
			f.leaf.mustAnswer(t, "401 no", request, "Authorization", "ann")
			f.second.willAnswer(t, "401 no", "GET /a", "Authorization", "ann")
		})
	}
}

func TestAPushThatRewritesAHistoryLeavesNothingForAnOutage(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", profile: git}]`, origin.URL))
	for repository, from := range map[string]string{"/grown.git": "0", "/rewritten.git": "a"} {
		command := strings.Repeat(from, 40) + " " + strings.Repeat("b", 40) + " refs/heads/main"
		exchange(n.Status().Mirrors[0].Listen, "GET "+repository+"/info/refs")
		exchange(n.Status().Mirrors[0].Listen, fmt.Sprintf("POST %s/git-receive-pack %04x%s0000", repository, len(command)+4, command), "Content-Type", "application/x-git-receive-pack-request")
	}
	origin.Close()
	n.mustAnswer(t, "502 no answer", "GET /rewritten.git/info/refs")
	if got, _ := exchange(n.Status().Mirrors[0].Listen, "GET /grown.git/info/refs"); !strings.HasPrefix(got, "200 ") {
		t.Errorf("after a push that only adds: %s", got)
	}
}

func TestMadeUpCredentialsAndURLsCauseNoInvalidation(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	f := openMirroredFleet(t, fmt.Sprintf("address: %q, credentials: private", origin.URL))
	f.first.mustAnswer(t, "200 v0", "GET /a", "Authorization", "ann")
	before := f.first.cache.Stats().Invalidations
	for i := range 30 {
		origin.refuse(fmt.Sprint("/", i), http.StatusNotFound)
		f.all()[i%3].mustAnswer(t, "404 no", fmt.Sprint("GET /", i))
		if got, _ := exchange(f.all()[i%3].Status().Mirrors[0].Listen, "GET /a", "Authorization", fmt.Sprint("made-up", i)); got != "401" {
			t.Fatal(got)
		}
	}
	origin.refuse("ann", http.StatusUnauthorized)
	for range 10 {
		f.first.mustAnswer(t, "401 no", "GET /b", "Authorization", "ann")
	}
	if got := f.first.cache.Stats().Invalidations - before; got != 1 {
		t.Errorf("%d invalidations for one revoked credential", got)
	}
}

func TestSecretsInURLsReachNoDisk(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	f := openMirroredFleet(t, fmt.Sprintf("address: %q", origin.URL))
	const secret, hook = "qzxjvkwp", "hgfdmnbc"
	own, others := "/a?api_key="+secret+"&city=oslo", []string{"/a?api_key=another&city=oslo", "/a?api_key=" + secret + "&city=rome", "/b?id=1"}
	expect := func(ofOwn, ofOthers string) {
		t.Helper()
		for _, n := range f.all() {
			n.willAnswer(t, ofOwn, "GET "+own)
			for _, target := range others {
				n.mustAnswer(t, ofOthers, "GET "+target)
			}
		}
	}
	invalidate := func(target string) {
		t.Helper()
		s, _ := mirror.PurgeSelector("api", target)
		if err := f.first.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{s}}); err != nil {
			t.Fatal(err)
		}
	}
	expect("200 v0", "200 v0")
	f.second.mustAnswer(t, "200 v1", "POST "+strings.Replace(own, "oslo", "%6fslo", 1))
	expect("200 v1", "200 v0")
	f.second.mustAnswer(t, "200 v2", "POST /hooks/"+hook)
	invalidate(own)
	expect("200 v2", "200 v0")

	others = others[:2]
	for i, guess := range []string{secret[:2], "wrong"} { // a right guess does no more than a wrong one
		origin.change()
		invalidate("/a?api_key=" + guess + "*")
		expect(fmt.Sprint("200 v", 3+i), fmt.Sprint("200 v", 3+i))
	}
	for _, n := range f.all() {
		n.lacks(t, secret)
		n.lacks(t, hook)
	}
}

func TestTheURLOfAWriteReachesNoDiskWhileAMemberIsAway(t *testing.T) {
	t.Parallel()
	const hook = "hgfdmnbc"
	keys := fmt.Sprintf("address: %q", newChangingOrigin(t).URL)
	f := openMirroredFleet(t, keys)
	away := openFleetNode(t, "away", f.member(testkit.Address(t), keys))
	testkit.Until(t, "three members", func() bool { return away.synced() && len(f.second.gossip.Others()) == 2 })
	away.Close()
	f.second.Close()
	f.second = f.second.opened(t, f.member(testkit.Address(t), keys))
	testkit.Until(t, "a synced member", f.second.synced)

	f.second.willAnswer(t, "200 v0", "GET /a")
	f.second.mustAnswer(t, "200 v1", "POST /hooks/"+hook)
	for _, n := range f.all() {
		n.lacks(t, hook)
	}
}

func TestAWriteThroughALeafThatOnlyReadsReachesTheMembers(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	f := openMirroredFleet(t, fmt.Sprintf("address: %q", origin.URL))
	f.leadLeafTo(t, origin.URL)
	for _, n := range f.all() {
		n.mustAnswer(t, "200 v0", "GET /a")
		n.mustAnswer(t, "200 v0", "GET /b")
	}
	f.leaf.mustAnswer(t, "200 v1", "PUT /a")
	f.leaf.mustAnswer(t, "200 v2", "PUT /b")
	for _, n := range f.all() {
		n.willAnswer(t, "200 v2", "GET /a")
	}
	origin.Close()
	f.first.mustAnswer(t, "200 v0", "GET /b") // such a token cannot take the copies for an outage
}

func TestARemovalReachesALeafsCopyThatNoMemberHas(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	f := openMirroredFleet(t, fmt.Sprintf("address: %q", origin.URL))
	f.leaf.mustAnswer(t, "200 v0", "GET /a", "Accept", "text/plain")
	origin.refuse("/a", http.StatusNotFound)
	f.second.mustAnswer(t, "404 no", "GET /a", "Accept", "image/png") // the members' copies do not fit that, and so are not found
	f.leaf.willAnswer(t, "404 no", "GET /a", "Accept", "text/plain")
}

func TestARemovalReachesALanguageThatOnlyTheDiskHas(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", forward: [Accept-Language]}]`, origin.URL))
	for _, language := range []string{"en", "de"} {
		n.mustAnswer(t, "200 v0", "GET /a", "Accept-Language", language)
	}
	n = n.restarted(t)
	origin.refuse("/a", http.StatusNotFound)
	n.mustAnswer(t, "404 no", "GET /a", "Accept-Language", "fr")
	n.willAnswer(t, "404 no", "GET /a", "Accept-Language", "de")
}

func TestARemovalReachesAllOfVeryManyVariants(t *testing.T) {
	t.Parallel()
	origin := newChangingOrigin(t)
	f := openMirroredFleet(t, fmt.Sprintf("address: %q, forward: [Accept-Language]", origin.URL))
	const variants = 300
	for i := range variants {
		f.first.mustAnswer(t, "200 v0", "GET /a", "Accept-Language", fmt.Sprint("x-", i))
	}
	origin.refuse("/a", http.StatusNotFound)
	f.second.mustAnswer(t, "404 no", "GET /a", "Accept-Language", "en", "Cache-Control", "no-cache")
	for i := range variants {
		f.first.willAnswer(t, "404 no", "GET /a", "Accept-Language", fmt.Sprint("x-", i))
	}
}
