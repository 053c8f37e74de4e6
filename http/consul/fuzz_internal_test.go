package consul

import (
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/go-bexpr"

	"github.com/edgecache/edgecache/http/internal/expr"
)

// FuzzChangesOf looks for requests that the face cannot read, though Consul may.
func FuzzChangesOf(f *testing.F) {
	f.Add("/v1/txn", []byte(`[{"Service": {"Verb": "set", "Node": "n", "Service": {"Service": "a"}}}, null]`))
	f.Add("/v1/catalog/register", []byte(`{"Node": "n", "Service": null, "Checks": [null, {"ServiceID": "a"}]}`))
	f.Add("/v1/agent/service/register", []byte(`{"Name": "a", "Connect": {"SidecarService": {}}}`))
	f.Add("/v1/agent/check/update/a/b", []byte(`{}`))
	f.Fuzz(func(t *testing.T, path string, body []byte) {
		for _, c := range changesOf(path, body) {
			if c.check != "" && c.service != "" {
				t.Errorf("%+v is about two things", c)
			}
		}
	})
}

// An unlimited meter never ends an evaluation.
type unlimited struct{ expr.Meter }

func (unlimited) Spend(int) error { return nil }

// FuzzFilters looks for filters that go-bexpr understands otherwise.
func FuzzFilters(f *testing.F) {
	for _, text := range []string{
		`Service.Port == 80 and not ("v1" in Service.Tags or Service.Meta.a != "b")`, `Service.TaggedAddresses["lan"].Port is not empty`,
		`Checks.Status contains "c"`, `any Checks as c { c.Status matches "^c" }`, `Node.Meta is nil`, `Service.EnableTagOverride == 1`,
		`Node.TaggedAddresses is nil and Service.Proxy is not nil and Service.Meta.none is nil`, `Checks.1.Status == critical`, `Service.Tags["0x1"] == v2`,
		`all Service.Tags as i, t { i == 0 or t == v2 }`, `any Service.Meta as k { k == a }`, `all Service.Meta as _, v { v != b }`, `all Node.Meta.none as x { x == 1 }`,
		`any Service.TaggedAddresses as k, v { k == lan and v.Port == 80 }`, `any Checks as Node { all Node.ServiceTags as Node { Node == x } }`,
		`all Checks as c { any Checks as d { any Service.Tags as t { t == v2 and d.Status != c.Status } } }`, `any Checks as i, _ { i == 2 }`, `not in Service.Tags`,
	} {
		f.Add(text)
	}
	item := element{
		Node: node{Node: "n", Meta: map[string]string{"a": ""}},
		Service: service{ID: "web-1", Tags: []string{"v1", "v2"}, Port: 80, Meta: map[string]string{"a": "b"},
			TaggedAddresses: map[string]taggedAddress{"lan": {"10.0.0.1", 80}}},
		Checks: []check{{Status: "passing"}, {Status: "critical"}},
	}
	f.Fuzz(func(t *testing.T, text string) {
		tree, err := expr.Parse(text, "")
		other, unknown := bexpr.CreateEvaluator(text, bexpr.WithMaxExpressions(100_000))
		if err != nil || unknown != nil || strings.Contains(text, `"/`) { // go-bexpr drops the slash at the beginning of a value
			return
		}
		got, err := walk{unlimited{}, reflect.ValueOf(item), nil}.holds(tree)
		if want, failed := other.Evaluate(item); failed == nil && (err != nil || got != want) {
			t.Errorf("%q says %t, %v; go-bexpr says %t", text, got, err, want)
		}
	})
}
