package expr

import (
	"maps"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-bexpr"
	"github.com/hashicorp/go-bexpr/grammar"

	"github.com/edgecache/edgecache/registry"
)

// What go-bexpr parses, Parse must parse too, unless a limit forbids it.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{`not in tags`, `not not in tags`, `not.a == 1`, `any matches as`, `all in as`, `a.0["b c"] is not nil`, `"/a/b~1c" != -1.5`,
		`any a as _, v { all v as i, _ { i == 0 } }`, "((a == `b`) or not c contains d)"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		theirs, err := grammar.Parse("", []byte(text), grammar.MaxExpressions(100_000))
		if err != nil || strings.Contains(text, `""`) { // go-bexpr takes that for a field, too
			return
		}
		p := &parser{text: text}
		if ours, err := p.or(); err != nil || !p.atEnd() {
			t.Errorf("%q: %v at byte %d", text, err, p.at+1)
		} else if !strings.Contains(text, "not") && reflect.TypeOf(ours) != reflect.TypeOf(theirs) { // go-bexpr drops not not
			t.Errorf("%q is a %T, for go-bexpr a %T", text, ours, theirs)
		}
	})
}

// slashValue finds a value that begins with a slash, which go-bexpr drops.
var slashValue = regexp.MustCompile(`(=|contains|matches)\s*"/|"/[^"]*"\s*(not\s*)?in\b`)

// If go-bexpr accepts an expression, the result for an instance must be the
// same.
func FuzzExpr(f *testing.F) {
	for _, seed := range []string{`zone == "a"`, `metadata.canary == "true" and zone != "b"`, `"v1" in tags`, `any endpoints as e { e.port == 9090 }`, `weight == 0.5`,
		`all metadata as k, v { k != v }`, `url matches "^a.*"`, `tags is empty`, `not tls == true`, `any tags as i, t { i == 0 and t == "v1" }`,
		`(zone == a or not (id == b)) and metadata.none is not empty`, `"/zone" == "a"`, `metadata["canary"] not contains "a"`, `any in tags`} {
		f.Add(seed)
	}
	rec := testRecord(2)
	rec.Instances = append(rec.Instances, registry.Instance{})
	f.Fuzz(func(t *testing.T, text string) {
		x, err := compile(text)
		if err != nil || slashValue.MatchString(text) {
			return
		}
		theirs, err := bexpr.CreateEvaluator(text, bexpr.WithMaxExpressions(100_000))
		if err != nil {
			return // go-bexpr cannot parse nested parentheses and escaped quotes
		}
		for i := range rec.Instances {
			in := &rec.Instances[i]
			want, err := theirs.Evaluate(viewOf(in))
			if got := (&evaluation{meter: unlimited{}}).holds(x.tree, in, nil); err == nil && got != want {
				t.Errorf("%q says %t of instance %d, go-bexpr says %t", text, got, i, want)
			}
		}
	})
}

// An instanceView is an instance with the names that go-bexpr needs, which are
// those in JSON.
type instanceView struct {
	ID         string            `bexpr:"id"`
	Address    string            `bexpr:"address"`
	Port       uint16            `bexpr:"port"`
	Protocol   string            `bexpr:"protocol"`
	TLS        bool              `bexpr:"tls"`
	URL        string            `bexpr:"url"`
	Health     string            `bexpr:"health"`
	Weight     float64           `bexpr:"weight"`
	Priority   uint16            `bexpr:"priority"`
	Version    string            `bexpr:"version"`
	Node       string            `bexpr:"node"`
	Region     string            `bexpr:"region"`
	Zone       string            `bexpr:"zone"`
	Tags       []string          `bexpr:"tags"`
	Metadata   map[string]string `bexpr:"metadata"`
	Endpoints  []endpointView    `bexpr:"endpoints"`
	Registered string            `bexpr:"registered"`
}

type endpointView struct {
	Name     string `bexpr:"name"`
	Address  string `bexpr:"address"`
	Port     uint16 `bexpr:"port"`
	Protocol string `bexpr:"protocol"`
	TLS      bool   `bexpr:"tls"`
	URL      string `bexpr:"url"`
}

func viewOf(in *registry.Instance) instanceView {
	e := in.Main()
	v := instanceView{
		ID: in.ID, Address: e.Address, Port: e.Port, Protocol: e.Protocol, TLS: e.TLS, URL: e.URL,
		Health: in.Health.String(), Weight: float64(in.Weight) / registry.DefaultWeight, Priority: in.Priority,
		Version: in.Version, Node: in.Node, Region: in.Region, Zone: in.Zone,
		Tags: in.Tags, Metadata: maps.Collect(in.Metadata.All()),
	}
	if in.Registered != 0 {
		v.Registered = time.UnixMilli(in.Registered).UTC().Format(time.RFC3339Nano)
	}
	for i := range in.Endpoints {
		e := &in.Endpoints[i]
		v.Endpoints = append(v.Endpoints, endpointView{e.Name, e.Address, e.Port, e.Protocol, e.TLS, e.URL})
	}
	return v
}
