package consul_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/registry"
)

// screened starts a node whose filter hides the service secret, and the instance b of web.
func screened(t *testing.T, answer http.HandlerFunc) *facetest.Node {
	hide := registry.FilterFunc(func(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		if _, banned := attrs.Header("X-Banned"); banned {
			return &registry.Deny{Status: 401}
		}
		if rec.Key.Name == "secret" {
			return &registry.Deny{Status: 404}
		}
		sel.Expand(rec)
		sel.Picks = slices.DeleteFunc(sel.Picks, func(i int32) bool { return rec.Instances[i].ID == "b" })
		return nil
	})
	return soleNode(t, answer, func(_ *consul.Upstream, _ *httpd.Options, a *registry.Answerer) {
		a.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "hide", Filter: hide}} }
	})
}

func TestConsulsOwnAnswersLackWhatFiltersHide(t *testing.T) {
	const a, b, secret = `{"ID":"a","Service":"web"}`, `{"ID":"b","Service":"web"}`, `{"ID":"s","Service":"secret"}`
	const checkA, checkB, serf = `{"Node":"a","ServiceID":"a","ServiceName":"web"}`, `{"Node":"b","ServiceID":"b","ServiceName":"web"}`, `{"ServiceID":""}`
	rows := map[string][2]string{
		"GET /v1/agent/services":           {`{"a":` + a + `,"b":` + b + `,"s":` + secret + `}`, `200 {"a":` + a + `}`},
		"GET /v1/agent/service/a":          {a, "200 " + a},
		"GET /v1/agent/service/b":          {b, "404 unknown service ID"},
		"GET /v1/health/node/a":            {"[" + serf + "," + checkA + "," + checkB + "]", "200 [" + serf + "," + checkA + "]"},
		"GET /v1/catalog/node/b":           {`{"Node":{"Node":"b"},"Services":{"b":` + b + `}}`, "200 null"},
		"GET /v1/query/q/execute":          {`{"Nodes":[{"Node":{"Node":"b"},"Service":` + b + `}],"Service":"web"}`, `200 {"Nodes":[],"Service":"web"}`},
		"PUT /v1/txn":                      {`{"Results":[{"Service":` + b + `}]}`, `200 {"Results":[]}`},
		"GET /v1/kv/a":                     {b, "200 " + b},
		"GET /v1/internal/ui/nodes":        {b, "403 Permission denied"},
		"GET /v1/health/service/web?dc=eu": {b, "403 Permission denied"},
	}
	n := screened(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(rows[r.Method+" "+r.RequestURI][0]))
	})
	for request, row := range rows {
		if status, said := send(t, n, request, ""); !strings.HasPrefix(fmt.Sprint(status, " ", said), row[1]) {
			t.Errorf("%s: %d %s, want %s", request, status, said, row[1])
		}
	}
	if r := n.Get(t, "/v1/health/service/web?consistent"); !strings.Contains(r.Body, ownAnswer) || strings.Contains(r.Body, `"Node":"b"`) {
		t.Errorf("a consistent read: %d %s", r.Status, r.Body)
	}
}

func TestFiltersJudgeWritesToConsul(t *testing.T) {
	var writes atomic.Int32
	n := screened(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			writes.Add(1)
		}
		_, _ = w.Write([]byte("{}"))
	})
	for _, c := range []struct {
		request, body, header string
		want                  int
	}{
		{"PUT /v1/agent/service/register", `{"Name":"web"}`, "", 200},
		{"PUT /v1/agent/service/register", `{"Name":"secret"}`, "", 403},
		{"PUT /v1/session/create", "", "X-Banned: 1", 403},
	} {
		if status, said := send(t, n, c.request, c.body, c.header); status != c.want {
			t.Errorf("%+v: %d %s", c, status, said)
		}
	}
	if writes.Load() != 1 {
		t.Errorf("Consul got %d writes, want 1", writes.Load())
	}
}
