//go:build linux

package promises_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// In these cases each request has a mark, and its answer must be the origin's for just that mark.

// An errand is one marked request.
type errand struct {
	method, folder string
	mark           string
	size           int           // of the response's body, and of an upload
	chunked        bool          // neither body has a length
	gives          time.Duration // its client leaves after this time; 0: it stays
}

// The origin has these folders.
const (
	keptFolder, passedFolder = "/kept/", "/passed/"
	hangingFolder            = "/hanging/" // it reads nothing, and answers nothing
)

func (e errand) body() string { return strings.Repeat(e.mark+" ", e.size/len(e.mark)+1)[:e.size] }

func (e errand) String() string {
	return fmt.Sprintf("%s %s%s with %d bytes", e.method, e.folder, e.mark, e.size)
}

type errands struct {
	*twinRun
	fronts []*relay.Relay // before each of the origin's two servers
	secure *tls.Config
	marks  atomic.Int64
	writes sync.Map // the marks of those that have arrived
}

func startErrands(tr *twinRun, timeout time.Duration) *errands {
	certificate := testkit.NewAuthority(tr.t, "mirror")
	r := &errands{twinRun: tr, secure: &tls.Config{RootCAs: certificate.Pool()}}
	var addresses []string
	for range 2 {
		origin := httptest.NewServer(http.HandlerFunc(r.answer))
		r.t.Cleanup(origin.Close)
		r.fronts = append(r.fronts, relay.Start(r.t, r.address(), origin.Listener.Addr().String()))
		addresses = append(addresses, "http://"+r.fronts[len(addresses)].Address)
	}
	r.startNodes(func(n *node) object {
		return object{"registries": []object{{"name": "r", "type": "http", "listen": n.mirror, "address": addresses, "timeout": timeout.String(), "rate": 0,
			"listen_tls": object{"cert": certificate.CertFile, "key": certificate.KeyFile}, "http2": true, "headers": object{"X-Edge": "1"},
			"rules": []object{{"path": passedFolder + "*", "pass": true}}}}}
	})
	r.next()
	return r
}

func (r *errands) answer(w http.ResponseWriter, req *http.Request) {
	if strings.HasPrefix(req.URL.Path, hangingFolder) {
		select {
		case <-req.Context().Done():
		case <-r.ctx.Done():
		}
		return
	}
	query := req.URL.Query()
	e := errand{mark: query.Get("mark")}
	if e.size, _ = strconv.Atoi(query.Get("size")); e.mark == "" { // a check of the server
		return
	}
	if req.Method == http.MethodPut {
		if _, again := r.writes.LoadOrStore(e.mark, true); again {
			r.breach(noWorse, "the origin gets the write "+e.mark+" twice")
		}
		if upload, err := io.ReadAll(req.Body); err == nil && string(upload) != e.body() {
			r.breach(noWorse, fmt.Sprintf("the write %s arrives as %d bytes: %.60q", e.mark, len(upload), upload))
		}
	}
	if req.Header.Get("X-Edge") != "1" {
		r.breach(noWorse, e.mark+" arrives without the configured header")
	}
	w.Header().Set("Cache-Control", "max-age=3600")
	if w.Header().Set("X-Mark", e.mark); !query.Has("chunked") {
		w.Header().Set("Content-Length", strconv.Itoa(e.size))
	}
	_, _ = io.WriteString(w, e.body()) // the node may have left
}

// connection returns a client of HTTP/2 with a single connection, or one of HTTP/1.1 with many.
func (r *errands) connection(http2 bool) *http.Transport {
	t := &http.Transport{TLSClientConfig: r.secure.Clone(), MaxIdleConnsPerHost: 64}
	if http2 {
		t.ForceAttemptHTTP2, t.MaxConnsPerHost = true, 1
		t.HTTP2 = &http.HTTP2Config{StrictMaxConcurrentRequests: true, MaxReceiveBufferPerStream: 64 << 10}
	}
	r.t.Cleanup(t.CloseIdleConnections)
	return t
}

func (r *errands) draw(random *rand.Rand) errand {
	e := errand{method: pick(random, "GET", "GET", "GET", "HEAD", "PUT"), folder: pick(random, keptFolder, passedFolder),
		size: pick(random, 0, 1, 1000, 5000, 20_000, 300_000), chunked: random.IntN(3) == 0}
	if e.mark = fmt.Sprint("m", r.marks.Add(1)); e.method == "GET" && e.folder == keptFolder && random.IntN(2) == 0 {
		e.mark = fmt.Sprint("hit", random.IntN(10))
	}
	return e
}

func (r *errands) begin(ctx context.Context, over *http.Transport, e errand) (*http.Response, error) {
	url, upload := fmt.Sprintf("https://%s%s%s?mark=%[3]s&size=%d", r.nodes[0].mirror, e.folder, e.mark, e.size), io.Reader(nil)
	if e.method == http.MethodPut {
		upload = strings.NewReader(e.body())
	}
	if e.chunked {
		if url += "&chunked"; upload != nil {
			upload = io.MultiReader(upload)
		}
	}
	req, _ := http.NewRequestWithContext(ctx, e.method, url, upload) // the URL is valid
	return over.RoundTrip(req)
}

// send returns an error if no whole answer comes. An answer for another mark is a breach.
func (r *errands) send(over *http.Transport, e errand) error {
	ctx, cancel := context.WithTimeout(r.ctx, cmp.Or(e.gives, *patience))
	defer cancel()
	res, err := r.begin(ctx, over, e)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	switch want := e.body(); {
	case res.StatusCode != http.StatusOK:
		return errors.New(res.Status)
	case res.Header.Get("X-Mark") != e.mark || !strings.HasPrefix(want, string(body)):
		r.breach(discreet, fmt.Sprintf("%v gets the answer for %s: %.60q", e, res.Header.Get("X-Mark"), body))
	case err == nil && e.method != http.MethodHead && len(body) != len(want):
		r.breach(noWorse, fmt.Sprintf("%v gets %d bytes as a whole answer", e, len(body)))
	}
	return err
}

// crowd has eight clients send requests. They leave every fifth early, and need an answer for each other one that must accepts.
func (r *errands) crowd(over *http.Transport, must func(errand) bool) {
	var clients sync.WaitGroup
	defer clients.Wait()
	for range 8 {
		random := r.fork()
		clients.Go(func() {
			for range 40 {
				e, began := r.draw(random), now()
				if random.IntN(5) == 0 {
					e.gives = time.Duration(1 + random.Int64N(int64(3*time.Millisecond)))
				}
				err := r.send(over, e)
				if err != nil && e.gives == 0 && must(e) && r.stalledSince(began) < slack {
					r.breach(served, fmt.Sprintf("%v fails: %v", e, err))
					return
				}
				r.mu.Lock()
				r.tally[map[bool]string{true: "whole", false: "none"}[err == nil]]++
				r.mu.Unlock()
			}
		})
	}
}

func everything(errand) bool { return true }

// playStreams demands that requests get their answers, whatever other streams of their connection do.
func playStreams(tr *twinRun) {
	r := startErrands(tr, time.Hour)
	shared := r.connection(true)
	r.crowd(shared, everything)
	disturbances := map[string]func(ctx context.Context, mark string){
		"uploads wait for the origin": func(ctx context.Context, mark string) {
			_, _ = r.begin(ctx, shared, errand{method: "PUT", folder: hangingFolder, mark: mark, size: 16 << 20}) // it ends with ctx
		},
		"downloads are not read": func(ctx context.Context, mark string) {
			if res, err := r.begin(ctx, shared, errand{method: "GET", folder: passedFolder, mark: mark, size: 4 << 20}); err == nil {
				defer res.Body.Close()
				<-ctx.Done()
			}
		},
		"misses are cancelled while the origin hangs": func(_ context.Context, mark string) {
			for i := range 12 {
				_ = r.send(shared, errand{method: "GET", folder: hangingFolder, mark: fmt.Sprint(mark, "-", i), gives: 50 * time.Millisecond}) // none comes
			}
		},
	}
	for _, name := range rounds(tr, slices.Sorted(maps.Keys(disturbances))) {
		r.step("%s", name)
		ctx, end := context.WithCancel(r.ctx)
		var streams sync.WaitGroup
		for range 12 {
			streams.Go(func() { disturbances[name](ctx, fmt.Sprint("d", r.marks.Add(1))) })
		}
		r.rest(2 * time.Second) // the windows fill
		r.crowd(shared, everything)
		end()
		streams.Wait()
	}
}

// playRelay demands that each client gets its own answer while servers fail, that reads go on to the other server, and that no write is repeated.
func playRelay(tr *twinRun) {
	r := startErrands(tr, 2*time.Second)
	clients := []*http.Transport{r.connection(false), r.connection(true)}
	crowds := func(must func(errand) bool) {
		for _, over := range clients {
			r.crowd(over, must)
		}
	}
	crowds(everything)
	for _, state := range rounds(tr, []relay.State{relay.Dead, relay.Hung}) {
		for i, front := range r.fronts {
			r.step("server %d is in state %v", i+1, state)
			front.Set(state)
			crowds(func(e errand) bool { return e.method != http.MethodPut })
			front.Set(relay.Dead) // what a hung server has got may never arrive
			front.Set(relay.Open)
		}
	}
	r.step("the servers die again and again in the middle of requests")
	var over atomic.Bool
	var killer sync.WaitGroup
	killer.Go(func() {
		for i := 0; !over.Load(); i++ {
			front := r.fronts[i%len(r.fronts)]
			front.Set(relay.Dead)
			front.Set(relay.Open)
			time.Sleep(20 * time.Millisecond)
		}
	})
	crowds(func(errand) bool { return false })
	over.Store(true)
	killer.Wait()
}
