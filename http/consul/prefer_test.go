package consul_test

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

type setUp func(*consul.Upstream, *httpd.Options, *registry.Answerer)

// soleNode starts a node that has only the services of the Consul for which answer stands.
// That is web, on the machines a, b and c. change may be nil.
func soleNode(t *testing.T, answer http.HandlerFunc, change setUp) *facetest.Node {
	t.Helper()
	server := httptest.NewServer(answer)
	t.Cleanup(server.Close)
	u := &consul.Upstream{Registry: "service", Address: []string{server.URL}, Sole: true, Name: func(s string) (string, bool) { return s, true }}
	if err := u.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(u.Close)
	f := consul.New(consul.Options{Datacenter: "dc1", Upstream: func() *consul.Upstream { return u }})
	n := facetest.Serve(t, []face.Face{f}, func(_ *cache.Options, o *httpd.Options, a *registry.Answerer) {
		if change != nil {
			change(u, o, a)
		}
	})
	n.Set(registry.KindService, "web", func() *registry.Record {
		rec := &registry.Record{Wishes: registry.NoWishes}
		for _, machine := range []string{"a", "b", "c"} {
			rec.Instances = append(rec.Instances, registry.Instance{ID: machine, Node: machine, Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
		}
		return rec
	})
	return n
}

const ownAnswer = `"Node":"a"`

func TestConsulAnswersWhatTheNodeKnowsInPart(t *testing.T) {
	var status atomic.Int64
	n := soleNode(t, func(w http.ResponseWriter, r *http.Request) {
		if status.Load() == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(int(status.Load()))
		_, _ = io.WriteString(w, "Consul got index "+r.URL.Query().Get("index")+".")
	}, nil)
	const own = "902267016209584"
	for _, target := range []string{"/v1/catalog/nodes?", "/v1/health/state/any?", "/v1/health/service/web?merge-central-config&", "/v1/catalog/service/web?merge-central-config&"} {
		for _, row := range []struct {
			consul int // its status; 0: it is down
			index  string
			status int
			want   string
		}{
			{200, "", 200, "Consul got index ."},
			{200, "7", 200, "Consul got index 7."},
			{200, own, 200, "Consul got index ."},
			{0, "", 200, ownAnswer},
			{0, "1", 200, ownAnswer},
			{0, own, 200, ownAnswer},
			{500, "", 200, ownAnswer},
			{429, "", 200, ownAnswer},
			{403, "", 200, ownAnswer}, // the client's token may be for the node alone
			{0, "7", 500, "Consul does not answer"},
			{429, "7", 429, "Consul got index 7."},
		} {
			status.Store(int64(row.consul))
			if got, said := send(t, n, "GET "+target+"wait=1ms&index="+row.index, ""); got != row.status || !strings.Contains(said, row.want) {
				t.Errorf("%s, %+v: %d %s", target, row, got, said)
			}
		}
	}
}

func TestNobodyWaitsLongForAConsulThatIsKnownToBeDown(t *testing.T) {
	t.Parallel()
	n := soleNode(t, func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-time.After(testkit.Patience / 2):
		}
	}, nil)
	n.Get(t, "/v1/catalog/node/a")
	n.Break(registry.KindService, errors.New("down"))
	if err := n.Cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{All: true}}}); err != nil {
		t.Fatal(err)
	}
	if status, said := send(t, n, "GET /v1/catalog/nodes", ""); status != 200 || !strings.Contains(said, ownAnswer) {
		t.Errorf("%d %s", status, said)
	}
}

func TestTheNodeAnswersIfConsulWouldKnowLess(t *testing.T) {
	withToken := func(u *consul.Upstream, _ *httpd.Options, _ *registry.Answerer) {
		u.Token = func() (string, error) { return "the registry's", nil }
	}
	for name, row := range map[string]struct {
		change       setUp
		header, want string
	}{
		"other registries":     {func(u *consul.Upstream, _ *httpd.Options, _ *registry.Answerer) { u.Sole = false }, "", ownAnswer},
		"only the node's ACLs": {withToken, "", ownAnswer},
		"the client's ACLs":    {withToken, "X-Consul-Token: mine", "|mine|"},
		"filters": {func(_ *consul.Upstream, _ *httpd.Options, a *registry.Answerer) {
			pass := registry.FilterFunc(func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil })
			a.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "pass", Filter: pass}} }
		}, "", ownAnswer},
		"no right to the proxy": {func(_ *consul.Upstream, o *httpd.Options, _ *registry.Answerer) {
			sum := sha256.Sum256([]byte("may read"))
			o.Anonymous, o.Tokens = []string{"consul"}, []httpd.Token{{Name: "reader", SHA256: hex.EncodeToString(sum[:]), Scopes: []string{"read"}}}
		}, "", ownAnswer},
	} {
		if status, said := send(t, soleNode(t, repeat, row.change), "GET /v1/catalog/nodes?index=7&wait=1ms", "", row.header); status != 200 || !strings.Contains(said, row.want) {
			t.Errorf("%s: %d %s, want %s", name, status, said, row.want)
		}
	}
}

func TestNearSortsAsConsulDoes(t *testing.T) {
	n := soleNode(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/catalog/service/web" || r.URL.Query().Get("near") != "_agent" || r.URL.Query().Has("index") {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, `[{"Node":"c"},{"Node":"new"},{"Node":"b"}]`)
	}, nil)
	machines := regexp.MustCompile(`"Node":"(.)"`)
	for i, route := range []string{"health/service", "catalog/service", "health/checks", "health/service"} {
		if i == 3 {
			freeze(t, n, "web")
		}
		for near, want := range map[string]string{"": "abc", "_agent": "cba", "fails": "abc"} {
			got := ""
			for _, match := range machines.FindAllStringSubmatch(n.Get(t, "/v1/"+route+"/web?index=1&wait=1ms&near="+near).Body, -1) {
				got = strings.TrimSuffix(got, match[1]) + match[1]
			}
			if got != want {
				t.Errorf("%s near %q: %s, want %s", route, near, got, want)
			}
		}
	}
}

func TestAllSpellingsOfAPartOfConsulCount(t *testing.T) {
	off := through(t, nil, nil)
	open := soleNode(t, repeat, func(u *consul.Upstream, _ *httpd.Options, _ *registry.Answerer) {
		u.Query = url.Values{"dc": {"own"}, "ns": {"own"}, "partition": {"own"}}
	})
	for _, row := range []struct {
		query, header, overruled string
		refusal                  int
	}{
		{"datacenter=eu", "", "dc=own", 500},
		{"namespace=team", "", "ns=own", 400},
		{"ap=team", "", "partition=own", 400},
		{"", "X-Consul-Namespace: team", "ns=own", 400},
		{"", "X-Consul-Partition: team", "partition=own", 400},
	} {
		request := "GET /v1/health/service/web?" + row.query
		if _, said := send(t, open, request, "", row.header); !strings.HasPrefix(said, request) || strings.Contains(said, row.overruled) {
			t.Errorf("%+v with the proxy: %s", row, said)
		}
		if status, said := send(t, off, request, "", row.header); status != row.refusal {
			t.Errorf("%+v without the proxy: %d %s", row, status, said)
		}
	}
}
