package http_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A ruledEngine applies the rules of tokens to lookups.
type ruledEngine struct{ *memoryEngine }

func (e ruledEngine) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	if !q.Reads.Allow("file", q.Name) {
		return registry.Answer{Index: 4096}, &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrNotFound}
	}
	return e.memoryEngine.Lookup(ctx, q)
}

// A liveNode has the services web and db, and options that a test reloads.
type liveNode struct {
	*http.Server
	engine  *memoryEngine
	options http.Options
	admin   http.AdminOptions
	log     testkit.Buffer
}

func openLive(t *testing.T, change func(*http.Options, *http.Deps)) *liveNode {
	t.Helper()
	n := &liveNode{engine: newMemoryEngine(), admin: http.AdminDefaults()}
	n.engine.set("web", "a", "b")
	n.engine.set("db", "a", "b")
	n.Server = serve(t, n.engine, func(o *http.Options, d *http.Deps) {
		notices := &switched{Control: n.engine}
		notices.on.Store(true)
		d.Answerer.Engine, d.Control, d.Faces = ruledEngine{n.engine}, notices, []face.Face{consul.New(consul.Defaults())}
		d.Logger = slog.New(slog.NewTextHandler(&n.log, nil))
		change(o, d)
		n.options = *o
	})
	return n
}

func (n *liveNode) reload(t *testing.T) {
	t.Helper()
	if err := n.SetLive(n.options, n.admin); err != nil {
		t.Fatal(err)
	}
}

func (n *liveNode) awaitWaiters(t *testing.T, want int) {
	t.Helper()
	testkit.Until(t, fmt.Sprint(want, " requests wait"), func() bool { return int(n.Stats().Waiters) == want })
}

// block sends a request that waits for a change of what path has now.
func (n *liveNode) block(t *testing.T, path string, lines ...string) *wire {
	t.Helper()
	now := get(t, n.Addr(), path, lines...)
	index := cmp.Or(now.header["x-consul-index"], now.header["edgecache-index"])
	return begin(t, n.Addr(), path+"?wait=10m&index="+index, lines...)
}

// begin sends a GET request, and does not wait for the answer.
func begin(t *testing.T, addr, target string, lines ...string) *wire {
	t.Helper()
	w := dial(t, addr)
	w.send(t, "GET "+target+" HTTP/1.1\r\nHost: localhost\r\n"+strings.Join(append(lines, "\r\n"), "\r\n"))
	return w
}

// open has one request of each kind that stays open.
type open struct {
	watches []*follower
	blocked map[string]*wire
}

func (n *liveNode) openAll(t *testing.T, header string) open {
	t.Helper()
	before := int(n.Stats().Waiters)
	o := open{blocked: map[string]*wire{}}
	for _, query := range []string{"service=web", "service=web", "prefix=&view=names"} {
		f := follow(t, n.Addr(), "/v1/watch?"+query, header)
		for f.next().kind != "synced" {
		}
		o.watches = append(o.watches, f)
	}
	for _, path := range []string{"/v1/services/web", "/v1/services", "/v1/health/service/web", "/v1/catalog/services"} {
		o.blocked[path] = n.block(t, path, header)
		o.blocked[path+", alone"] = n.block(t, path, header, "Connection: close")
	}
	n.awaitWaiters(t, before+len(o.watches)+len(o.blocked))
	return o
}

// ended checks that the watches end without a service, and returns the other answers.
func (o open) ended(t *testing.T) map[string]reply {
	t.Helper()
	for i, f := range o.watches {
		if rest, err := io.ReadAll(f.lines); isTimeout(err) || strings.Contains(string(rest), "upsert") {
			t.Fatalf("watch %d: %q %v, want its end", i, rest, err)
		}
		_ = f.Close()
	}
	replies := map[string]reply{}
	for name, w := range o.blocked {
		r, err := w.read()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		replies[name] = r
	}
	return replies
}

func (o open) refused(t *testing.T, status int) {
	t.Helper()
	for name, r := range o.ended(t) {
		if r.status != status {
			t.Errorf("%s: %d %s, want %d", name, r.status, r.body, status)
		}
	}
}

// goesOn checks that a watch and a blocking lookup get the next change.
func (n *liveNode) goesOn(t *testing.T, o open) {
	t.Helper()
	n.engine.set("web", "later")
	if got := o.watches[0].expect("upsert web"); !strings.Contains(got.data, "later") {
		t.Errorf("watch: %+v, want the change", got)
	}
	for _, name := range []string{"/v1/services/web", "/v1/services/web, alone"} {
		if r, err := o.blocked[name].read(); err != nil || !strings.Contains(r.body, "later") {
			t.Errorf("%s: %d %s %v, want the change", name, r.status, r.body, err)
		}
	}
}

func readToken(name string, rules ...string) http.Token {
	token := hashed(name, name, nil, "read")
	token.Read = rules
	return token
}
