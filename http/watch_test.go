package http_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// An sse is one event of a watch, as the client gets it.
type sse struct{ kind, id, data string }

func (e sse) name(t *testing.T) string {
	t.Helper()
	var v struct{ Name string }
	if err := json.Unmarshal([]byte(e.data), &v); err != nil {
		t.Fatalf("event %+v: %v", e, err)
	}
	return v.Name
}

// A follower reads the events of a watch.
type follower struct {
	*wire
	t     *testing.T
	lines *bufio.Reader
}

func follow(t *testing.T, addr, target string, lines ...string) *follower {
	t.Helper()
	w := dial(t, addr)
	raw := "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n"
	for _, l := range lines {
		raw += l + "\r\n"
	}
	w.send(t, raw+"\r\n")
	r, err := w.head()
	if err != nil || r.status != 200 || r.header["content-type"] != "text/event-stream" {
		t.Fatalf("watch: %d %v %v", r.status, r.header, err)
	}
	return &follower{w, t, bufio.NewReader(&chunks{r: w.r})}
}

// chunks reads a body in chunked encoding.
type chunks struct {
	r    *bufio.Reader
	left int64
}

func (c *chunks) Read(b []byte) (int, error) {
	if c.left == 0 {
		line, err := c.r.ReadString('\n')
		if err != nil {
			return 0, err
		}
		if c.left, err = strconv.ParseInt(strings.TrimSpace(line), 16, 32); err != nil || c.left == 0 {
			return 0, errors.Join(err, io.EOF)
		}
	}
	n, err := c.r.Read(b[:min(int64(len(b)), c.left)])
	if c.left -= int64(n); c.left == 0 && err == nil {
		_, err = c.r.Discard(2)
	}
	return n, err
}

// next returns the next event. It skips comments and the field retry.
func (f *follower) next() sse {
	f.t.Helper()
	var e sse
	for {
		line, err := f.lines.ReadString('\n')
		if err != nil {
			f.t.Fatalf("watch ended: %v", err)
		}
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch key {
		case "event":
			e.kind = value
		case "id":
			e.id = value
		case "data":
			e.data = value
		case "":
			if e.kind != "" {
				return e
			}
		}
	}
}

// expect reads events, and compares their kinds and names.
func (f *follower) expect(want ...string) (last sse) {
	f.t.Helper()
	for _, w := range want {
		kind, name, _ := strings.Cut(w, " ")
		last = f.next()
		if last.kind != kind || name != "" && last.name(f.t) != name {
			f.t.Fatalf("event %+v, want %s", last, w)
		}
	}
	return last
}

// A respellingEngine lists its names in lower case.
type respellingEngine struct{ *memoryEngine }

func (respellingEngine) Respelled(key registry.Key) bool {
	return key.Name != strings.ToLower(key.Name)
}

func TestAWatchOfAPrefixHasAnotherSpellingOnlyIfItNamesThat(t *testing.T) {
	e := newMemoryEngine()
	e.set("pAY", "a")
	s := serve(t, e, func(_ *http.Options, d *http.Deps) { d.Control = respellingEngine{e} })
	f := follow(t, s.Addr(), "/v1/watch?service=pAY&prefix=p")
	f.expect("reset", "upsert pAY", "synced")
	e.set("pAy", "a")
	for _, name := range []string{"pay", "post"} { // the second comes after all that came with the first
		e.set(name, "a")
		f.expect("upsert " + name)
	}
}

func TestWatchListsAndThenFollows(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	e.set("db", "a")
	e.set("p-1", "a")
	e.fail("bad", errUpstream)
	s := serve(t, e, nil)
	f := follow(t, s.Addr(), "/v1/watch?service=web&service=none&service=bad&prefix=p-")
	for _, want := range []string{"reset", "upsert web", "delete none", "unavailable bad", "upsert p-1"} {
		if got := f.expect(want); got.id != "" {
			t.Errorf("event %+v has an id inside the list", got)
		}
	}
	synced := f.expect("synced")
	var index struct{ Index uint64 }
	if err := json.Unmarshal([]byte(synced.data), &index); err != nil || index.Index == 0 || synced.id == "" {
		t.Errorf("synced %+v: an id and an index expected", synced)
	}
	e.set("web", "a", "b")
	if got := f.expect("upsert web"); got.id == "" || !strings.Contains(got.data, `"web-1"`) {
		t.Errorf("event %+v: an id and the second instance expected", got)
	}
	e.set("db", "b") // nobody watches this name
	e.set("p-2", "a")
	f.expect("upsert p-2")
	e.remove("p-2")
	f.expect("delete p-2")
	e.set("none", "a")
	f.expect("upsert none")
	e.resetAll()
	f.expect("reset", "upsert web", "upsert none")
	f.Close()
	testkit.Until(t, "the subscription is closed", func() bool { e.set("web", "c"); return e.subscriptions() == 0 })
	testkit.Until(t, "nobody waits", func() bool { return s.Stats().Waiters == 0 && s.Stats().Watches == 0 })
}

func TestWatchDeletesWhatParametersHide(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", "a")
	e.set("empty")
	s := serve(t, e, nil)
	f := follow(t, s.Addr(), "/v1/watch?prefix=&zone=a&service=web")
	f.expect("reset", "upsert web", "upsert empty", "synced")
	e.set("web", "b")
	f.expect("delete web")
	e.set("web", "b", "a")
	if got := f.expect("upsert web"); strings.Contains(got.data, `"zone":"b"`) {
		t.Errorf("event %+v shows what zone=a hides", got)
	}
}

func TestWatchResumes(t *testing.T) {
	e := newMemoryEngine()
	for _, n := range []string{"a", "b", "c"} {
		e.set(n, "z")
	}
	s := serve(t, e, nil)
	f := follow(t, s.Addr(), "/v1/watch?prefix=")
	synced := f.expect("reset", "upsert a", "upsert b", "upsert c", "synced")
	f.Close()
	e.set("a", "y")
	e.remove("c")
	f = follow(t, s.Addr(), "/v1/watch?prefix=", "Last-Event-ID: "+synced.id)
	first := f.expect("upsert a")
	last := f.expect("delete c")
	if first.id != "" || last.id == "" {
		t.Errorf("ids %q, %q: of a batch only the last has one", first.id, last.id)
	}
	f.Close()
	f = follow(t, s.Addr(), "/v1/watch?prefix=", "Last-Event-ID: elsewhere-77")
	f.expect("reset", "upsert a", "upsert b", "synced")
}

// The events of the first list have no id. So if the connection breaks before
// the list is complete, the client must get the whole list again.
func TestWatchCutInsideTheListLosesNothing(t *testing.T) {
	e := newMemoryEngine()
	for i := range 100 {
		e.set("s-"+strconv.Itoa(i), "z")
	}
	s := serve(t, e, nil)
	for cut := range 5 {
		f := follow(t, s.Addr(), "/v1/watch?prefix=s-")
		for range 1 + cut*20 {
			if got := f.next(); got.id != "" {
				t.Fatalf("event %+v has an id inside the list", got)
			}
		}
		f.Close()
	}
	f := follow(t, s.Addr(), "/v1/watch?prefix=s-")
	seen := map[string]bool{}
	for got := f.expect("reset"); got.kind != "synced"; got = f.next() {
		if got.kind == "upsert" {
			seen[got.name(t)] = true
		}
	}
	if len(seen) != 100 {
		t.Errorf("%d services in the list, want 100", len(seen))
	}
}

func TestWatchSlowReaderGetsTheNewestState(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", "z")
	s := serve(t, e, nil)
	f := follow(t, s.Addr(), "/v1/watch?service=web")
	f.expect("reset", "upsert web", "synced")
	f.readsLittle(t)
	many := make([]string, 0, 500)
	for i := range 500 { // the events are so large that they do not fit into the buffers of a connection
		many = append(many, "zone-"+strconv.Itoa(i))
	}
	for range 200 {
		e.set("web", many...)
	}
	e.set("web", "last")
	events := 0
	for !strings.Contains(f.expect("upsert web").data, `"last"`) {
		events++
	}
	if events > 150 {
		t.Errorf("%d events before the newest: the reader was owed events, not names", events)
	}
}

func TestUnavailableBecomesUpsert(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.fail("web", errUpstream)
	s := serve(t, e, nil)
	f := follow(t, s.Addr(), "/v1/watch?service=web")
	f.expect("reset")
	if got := f.expect("unavailable web"); !strings.Contains(got.data, `"type":"urn:edgecache:registry-failed"`) {
		t.Errorf("event %+v, want a problem", got)
	}
	f.expect("synced")
	e.mu.Lock()
	delete(e.failing, "web") // without a notification
	e.mu.Unlock()
	f.expect("delete web")
}

func TestWatchRefusesBadRequests(t *testing.T) {
	e := newMemoryEngine()
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Limits.Waiters = 1 })
	for _, target := range []string{"", "?registry=file", "?service=", "?service=a//b", "?prefix=&index=1", "?prefix=a&prefix=b", "?service=a&view=addresses", "?service=a&view=names&tag=x"} {
		if r := get(t, s.Addr(), "/v1/watch"+target); r.status != 400 {
			t.Errorf("%s: %d %s, want 400", target, r.status, r.body)
		}
	}
	if r := get(t, s.Addr(), "/v1/watch?prefix=&registry=none"); r.status != 404 {
		t.Errorf("unknown registry: %d, want 404", r.status)
	}
	if r := ask(t, s.Addr(), "HEAD", "/v1/watch?prefix=", ""); r.status != 400 {
		t.Errorf("HEAD: %d, want 400", r.status)
	}
	f := follow(t, s.Addr(), "/v1/watch?prefix=")
	f.expect("reset", "synced")
	r := get(t, s.Addr(), "/v1/watch?prefix=")
	if r.status != 429 || r.header["retry-after"] == "" || r.json(t)["type"] != "urn:edgecache:rate-limited" {
		t.Errorf("second watch: %d %s, want 429", r.status, r.body)
	}
}

func TestBlockingLookup(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	index := get(t, s.Addr(), "/v1/services/web").header["edgecache-index"]
	if r := get(t, s.Addr(), "/v1/services/web?index=1&wait=1m"); r.status != 200 {
		t.Errorf("another index: %d, want an answer at once", r.status)
	}
	if r := get(t, s.Addr(), "/v1/services/web?index="+index+"&wait=10ms"); r.status != 200 || r.header["edgecache-index"] != index {
		t.Errorf("after wait: %d index %s, want the same index %s", r.status, r.header["edgecache-index"], index)
	}
	for name, change := range map[string]func(string){
		"web":  func(name string) { e.set(name, "b") },
		"none": func(name string) { e.set(name, "a") },
	} {
		before := get(t, s.Addr(), "/v1/services/"+name)
		done := make(chan reply)
		go func() {
			done <- get(t, s.Addr(), "/v1/services/"+name+"?index="+before.header["edgecache-index"]+"&wait=1m")
		}()
		testkit.Until(t, "the lookup waits", func() bool { return e.subscriptions() == 1 })
		change(name)
		if r := <-done; r.status != 200 || r.header["edgecache-index"] == before.header["edgecache-index"] {
			t.Errorf("%s: %d index %s, want 200 and a new index", name, r.status, r.header["edgecache-index"])
		}
	}
	if r := ask(t, s.Addr(), "HEAD", "/v1/services/web?index=1&wait=1s", ""); r.status != 400 {
		t.Errorf("HEAD with wait: %d, want 400", r.status)
	}
}

func TestBlockingList(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	before := get(t, s.Addr(), "/v1/services")
	done := make(chan reply)
	go func() { done <- get(t, s.Addr(), "/v1/services?wait=1m&index="+before.header["edgecache-index"]) }()
	testkit.Until(t, "the list waits", func() bool { return e.subscriptions() == 1 })
	e.set("web", "b") // this does not change the list of names
	e.set("db", "a")
	if r := <-done; !strings.Contains(r.body, `"db"`) {
		t.Errorf("list %s, want db in it", r.body)
	}
}

func TestTooManyWaitersAreRefused(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Limits.Waiters = 1 })
	index := get(t, s.Addr(), "/v1/services/web").header["edgecache-index"]
	done := make(chan reply)
	go func() { done <- get(t, s.Addr(), "/v1/services/web?wait=10m&index="+index) }() // outlasts the client's patience
	testkit.Until(t, "one waits", func() bool { return s.Stats().Waiters == 1 })
	if r := get(t, s.Addr(), "/v1/services/web?wait=1m&index="+index); r.status != 429 || r.header["retry-after"] == "" {
		t.Errorf("second: %d %v, want 429 with Retry-After", r.status, r.header)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if r := <-done; r.status != 200 || r.header["connection"] != "close" {
		t.Errorf("at close: %d %v, want the waiter answered", r.status, r.header)
	}
	if s.Stats().Waiters != 0 {
		t.Error("a waiter is left")
	}
}

// A GET request cannot have a thousand names, because its first line would be
// too long.
func TestABatchCanBeWatched(t *testing.T) {
	e := newMemoryEngine()
	services := make([]string, 0, 1000)
	for i := range 1000 {
		name := "service-with-a-long-name-" + strconv.Itoa(i)
		e.set(name, "a", "b")
		services = append(services, `{"name":"`+name+`"}`)
	}
	s := serve(t, e, nil)
	post := func(body string) *wire {
		w := dial(t, s.Addr())
		w.send(t, "POST /v1/watch HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: "+strconv.Itoa(len(body))+"\r\n\r\n"+body)
		return w
	}
	w := post(`{"services":[` + strings.Join(services, ",") + `],"filter":"zone == b"}`)
	if r, err := w.head(); err != nil || r.status != 200 {
		t.Fatalf("%d %v", r.status, err)
	}
	f := &follower{w, t, bufio.NewReader(&chunks{r: w.r})}
	f.expect("reset")
	for range services {
		if e := f.expect("upsert"); strings.Contains(e.data, `"zone":"a"`) || !strings.Contains(e.data, `"zone":"b"`) {
			t.Fatalf("%s: want the instance of zone b alone", e.data)
		}
	}
	f.expect("synced")
	e.set("service-with-a-long-name-7", "b")
	f.expect("upsert service-with-a-long-name-7")
	for _, bad := range []string{`{"services":[]}`, `{"services":[{"name":"a","registry":"file"},{"name":"b"}]}`, `{"prefix":""}`} {
		if r, err := post(bad).read(); err != nil || r.status != 400 {
			t.Errorf("%s: %d %v, want 400", bad, r.status, err)
		}
	}
}

var _ registry.Subscription = (*memorySub)(nil)

// By default, nginx uses HTTP/1.0 for the servers behind it.
func TestAWatchOverHTTP10EndsWithTheConnection(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.CORS = []string{"*"} })
	w := dial(t, s.Addr())
	w.send(t, "GET /v1/watch?service=web HTTP/1.0\r\nHost: x\r\nOrigin: https://a.example\r\n\r\n")
	r, err := w.head()
	if err != nil || r.status != 200 || r.header["content-type"] != "text/event-stream" || r.header["connection"] != "close" ||
		r.header["transfer-encoding"] != "" || r.header["content-length"] != "" || r.header["access-control-allow-origin"] != "*" {
		t.Fatalf("%d %v, %v", r.status, r.header, err)
	}
	var got string
	for !strings.Contains(got, `"name":"web"`) {
		line, err := w.r.ReadString('\n')
		if err != nil {
			t.Fatalf("%v after %q", err, got)
		}
		got += line
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(w.r); err != nil {
		t.Errorf("the connection ends with %v", err)
	}
}
