//go:build linux

package jobs_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/mirror"
)

// A stage is a state of the origin.
type stage string

const (
	working  stage = "working"
	silent   stage = "silent"  // it takes connections, and never answers
	failing  stage = "failing" // it answers 503
	spent    stage = "quota"   // it refuses as its upstream does when the quota is spent
	refused  stage = "refused" // it takes no connections
	killed   stage = "kill -9" // it is silent, and the cache has crashed
	returned stage = "returned"
)

var outages = []stage{silent, failing, spent, refused, killed}

func (s stage) isSilent() bool { return s == silent || s == killed }

func (s stage) isOutage() bool { return s != working && s != returned }

func (s stage) link() relay.State {
	switch {
	case s.isSilent():
		return relay.Hung
	case s == refused:
		return relay.Dead
	}
	return relay.Open
}

const (
	password = "of-the-index"
	anybody  = "anybody"
	nodeUser = "node"
	// probePath fits every job, because a mirror of images passes it on too.
	probePath = "/v2/probe/manifests/"
)

var basicLogin = "Basic " + base64.StdEncoding.EncodeToString([]byte("any:"+password))

// An origin is a job's upstream with a second host. Both fail together, and count their calls together.
type origin struct {
	index
	t          testing.TB
	job        job
	url, files string
	dir        string // for the upstream's files
	backend    string // the URL of a real server, which no outage hides
	password   string // of a client that has no token of its own
	team       string // the trial's organization at Gitea
	mirror     string // the node's address while the job's writer uses it
	lenient    bool   // a mock leaves out the habits with which a former release cannot fill a disk

	links           []*relay.Relay
	stage           atomic.Value
	version, probes atomic.Int64
	leaked          sync.Map     // descriptions of credentials and pages that came to the wrong place
	strangers       atomic.Int64 // the calls that a node has made as a stranger, which are not among calls

	mu           sync.Mutex // protects the fields below
	calls        calls
	sent         sentBodies
	loginsFiles  calls // by path
	unrepeatable calls // the writes and one-time links of an application, by method and URL
}

func startOrigin(t testing.TB, j job) *origin {
	first, second := testkit.Address(t), testkit.Address(t)
	o := &origin{t: t, job: j, url: "http://" + first, files: "http://" + second, dir: t.TempDir(), password: password, calls: calls{}, unrepeatable: calls{},
		loginsFiles: calls{}, sent: sentBodies{firstRound: map[string]int{}}}
	o.stage.Store(working)
	var upstream http.Handler = http.HandlerFunc(o.serveFiles)
	if j.serve != nil {
		upstream = j.serve(o)
	}
	server := testkit.NewServer(t, o.front(upstream)).Listener.Addr().String()
	o.links = append(o.links, relay.Start(t, first, server), relay.Start(t, second, server))
	return o
}

// isSecondHost goes by Host, so a cache must name each host as its URL does.
func (o *origin) isSecondHost(r *http.Request) bool { return "http://"+r.Host == o.files }

// expand replaces the manual's placeholders.
func (o *origin) expand(text string) string {
	return strings.NewReplacer("https://api.example", o.url, "https://index.example", o.url, "http://127.0.0.1:8000", o.url, "https://files.example", o.files).Replace(text)
}

func (o *origin) front(upstream http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		o.count(r)
		if *showCalls {
			o.t.Logf("%s %s: %s %s %q", time.Now().Format("04:05.0"), o.stage.Load(), r.Method, r.URL, r.Header)
		}
		if strings.HasPrefix(r.URL.Path, probePath) {
			o.probes.Add(1)
		}
		_, secret, _ := r.BasicAuth()
		login := r.Header.Get("Authorization")
		if strings.Contains(login+secret, clientToken) {
			o.leaked.Store("the upstream has got the clients' token of the node", true)
		}
		if login != "" && o.isSecondHost(r) && o.files+r.URL.Path != o.expand(o.job.realm) {
			o.leaked.Store("the second host has got a credential for "+r.URL.Path, true)
		}
		if o.is(failing) {
			http.Error(w, "no healthy upstream", http.StatusServiceUnavailable)
			return
		}
		upstream.ServeHTTP(&bodyWatcher{ResponseWriter: w, origin: o, request: r}, r)
	}
}

// proxyTo returns a handler that passes each request to a real server, with its Host.
func (o *origin) proxyTo(address string) *httputil.ReverseProxy {
	o.backend = "http://" + address
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	proxy.Transport = &http.Transport{DisableKeepAlives: true, DisableCompression: true}
	return proxy
}

func (o *origin) is(s stage) bool { return o.stage.Load() == s }

func (o *origin) enter(s stage) {
	o.stage.Store(s)
	for _, link := range o.links {
		link.Set(s.link())
	}
}

// isStranger recognizes the requests with which a node gets the last copy of a site's page.
func isStranger(r *http.Request) bool {
	const ofLastRelease = "192.175.48.200"
	from := r.Header.Get("X-Forwarded-For")
	return strings.Contains(r.UserAgent(), "edgecache") && (from == mirror.DefaultStrangerAddress || from == ofLastRelease)
}

func (o *origin) count(r *http.Request) {
	if isStranger(r) {
		if o.strangers.Add(1); r.Header.Get("Cookie") != "" {
			o.leaked.Store("the node has sent a cookie as a stranger, for "+r.URL.Path, true)
		}
		return
	}
	isFile := slices.Contains([]string{"style", "script", "font", "image"}, r.Header.Get("Sec-Fetch-Dest"))
	o.mu.Lock()
	defer o.mu.Unlock()
	request := fmt.Sprintf("%s %.70s", r.Method, r.URL.Path)
	if isFile && r.Header["Cookie"] != nil {
		request = recheck
	} else if o.revalidatesPackage(r) {
		request = recheck
	} else if o.isLoginsFile(r) || o.asksForChallenge(r) {
		if o.loginsFiles[r.URL.Path]++; o.loginsFiles[r.URL.Path] > 1 {
			request = recheck
		}
	}
	o.calls[fmt.Sprintf("%s: %s", o.stage.Load(), request)]++
}

// recheck stands among the calls for those with which a node asks what nginx takes for granted: that
// the origin still has a package, that it still wants a login, and what a user's cookie or login gets for a file.
const recheck = "a file once more"

// revalidatesPackage reports whether a request is conditional, and for a file that nginx keeps for a year.
// A digest spares a GET that call, but no HEAD.
func (o *origin) revalidatesPackage(r *http.Request) bool {
	if strings.Contains(r.URL.Path, "/sha256:") {
		return r.Method == http.MethodHead
	}
	isImmutable := o.job.nginx.immutable != "" && regexp.MustCompile(o.job.nginx.immutable).MatchString(r.URL.Path)
	isConditional := r.Header["If-None-Match"] != nil || r.Header["If-Modified-Since"] != nil
	return isConditional && (isImmutable || o.isSecondHost(r))
}

// asksForChallenge reports whether a client that has a login tries without it.
func (o *origin) asksForChallenge(r *http.Request) bool {
	return o.job.holder == eachClient && o.job.application == nil && r.Header["Authorization"] == nil
}

// isLoginsFile reports whether a client with its own login asks for a file that never changes.
func (o *origin) isLoginsFile(r *http.Request) bool {
	if o.job.holder != eachClient || o.job.nginx.immutable == "" {
		return false
	}
	return o.isSecondHost(r) || r.Header["Authorization"] != nil && regexp.MustCompile(o.job.nginx.immutable).MatchString(r.URL.Path)
}

// takeCalls returns the calls since it was last asked.
func (o *origin) takeCalls() (taken calls) {
	o.mu.Lock()
	defer o.mu.Unlock()
	taken, o.calls = o.calls, calls{}
	return taken
}

func (o *origin) leaks() (all []string) {
	for leak := range o.leaked.Range {
		all = append(all, leak.(string))
	}
	return all
}

// publish makes the next version.
func (o *origin) publish() {
	version := int(o.version.Add(1))
	if o.job.publish != nil {
		o.job.publish(o, o.job.edition(version))
	}
}

// An edition is one version of the package demo.
type edition struct{ version, payload string }

func versionName(version int) string { return fmt.Sprint("1.0.", version) }

const (
	small = 9_000
	large = 4_800_000  // becomes a file on a node's disk
	huge  = 20_000_000 // has three parts for boto3
)

// payloads has each payload by its version and size, because all trials need the same few.
var payloads sync.Map

// edition has bytes that no cache can compress. Only the version of the outages has the job's size.
func (j job) edition(version int) edition {
	size := small
	if version == 2 {
		size = max(small, j.size)
	}
	key := [2]int{version, size}
	payload, ok := payloads.Load(key)
	if !ok {
		random := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(version)}).Read(random) // it does not fail
		payload, _ = payloads.LoadOrStore(key, string(random))
	}
	return edition{versionName(version), payload.(string)}
}
