//go:build linux

package promises_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/apitest"
)

func TestEveryTypeOfRegistryAndFeedHasADriver(t *testing.T) {
	types, err := os.ReadFile("../../node/config/testdata/types.txt")
	if err != nil {
		t.Fatal(err)
	}
	driven := map[string]bool{}
	for _, d := range drivers {
		if d.feed == "" {
			driven[fmt.Sprintf("registry %s %s\n", d.registry, d.kind)] = true
		} else {
			driven[fmt.Sprintf("feed %s\n", d.feed)] = true
		}
	}
	for line := range strings.Lines(string(types)) {
		if !driven[line] {
			t.Errorf("the %s needs a row in drivers", strings.TrimSpace(line))
		}
	}
}

func TestEveryFaceIsRead(t *testing.T) {
	for _, name := range httpd.FaceNames {
		read := func(p *protocol) bool {
			return p.face == name && slices.ContainsFunc(drivers, func(d *driver) bool { return p.serves(d.kind) })
		}
		if !slices.ContainsFunc(protocols, read) {
			t.Errorf("the face %s needs a row in protocols, and a driver of its kind", name)
		}
	}
}

func TestTheBudgetIsTestedOnEveryRoute(t *testing.T) {
	// These build nothing from records: a value is served as it came.
	plain := regexp.MustCompile(`^/(healthz|readyz|v0.1/(health|ping|version)|v1/(openapi.yaml|values/.*|agent/.*|status/.*|catalog/datacenters))$`)
	for _, face := range append([]string{""}, httpd.FaceNames...) {
		spec, err := apitest.LoadFace("../../docs/openapi.yaml", face)
		if err != nil {
			t.Fatal(err)
		}
		for i, p := range spec.Paths {
			for _, method := range p.Methods() {
				filters := slices.Contains(spec.Inputs(p.Operation(method)), "filter")
				used := slices.ContainsFunc(routes, func(ro route) bool {
					path, _, _ := strings.Cut(ro.target, "?")
					return ro.method() == method && spec.Find(path) == &spec.Paths[i] && filters == (ro.field != "")
				})
				if !used && method != "HEAD" && !p.AdminOnly() && !plain.MatchString(p.Template) {
					t.Errorf("%s %s needs a row in routes, with a field if it takes a filter", method, p.Template)
				}
			}
		}
	}
}

// Each case ends with a reload while all is well, but only some faults reload and restart in an outage.
func TestEveryTypeOfRegistryIsReloadedAndRestartedInAnOutage(t *testing.T) {
	cases := planned()
	for _, d := range drivers {
		if !slices.ContainsFunc(cases, func(s scenario) bool {
			sameType := s.driver.registry == d.registry && s.driver.kind == d.kind
			return sameType && slices.ContainsFunc([]string{"soft", "verify", "hard"}, s.has)
		}) {
			t.Errorf("the type %s with the kind %s needs a case with the fault soft, verify or hard", d.registry, d.kind)
		}
	}
}

func TestThePlanCoversAllPairsAndItsCasesCanBeNamed(t *testing.T) {
	open, cases := wanted(), planned()
	t.Logf("%d cases cover %d pairs", len(cases), len(open))
	for _, s := range cases {
		again, err := parse(s.String())
		if err != nil || again.String() != s.String() {
			t.Fatalf("%s is read as %v: %v", s, again.faults, err)
		}
		t.Log(s)
		for _, pair := range again.covers() {
			delete(open, pair)
		}
	}
	checkLeavesInPlan(t, cases)
	if len(open) > 0 {
		t.Errorf("no case has %v", open)
	}
	for _, name := range []string{"consul/one/long/join", "httpjson/one/long/dead", "consul/alike/long/dead+dead", "consul"} {
		if _, err := parse(name); err == nil {
			t.Errorf("%s counts as a case", name)
		}
	}
}
