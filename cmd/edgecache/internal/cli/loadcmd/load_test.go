package loadcmd

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestADeadNodeDoesNotLookQuick(t *testing.T) {
	refused := load.Figures{Failed: 7, Failures: []load.Failure{{Reason: "connection refused", Count: 7}}, OldestS: -1}
	never := load.Shown{Missed: 3, Latency: load.Latency{P50: 2, P90: 5001, P99: 5001, Max: 5001}}
	var out strings.Builder
	g := &cli.Globals{Stdout: &out}
	if err := printLoadTables(g, &load.Result{
		Seconds: 10, Threads: 1, Nodes: []load.NodeFigures{{Node: "dead", Figures: refused, LastAnswerS: -1}, {Node: "died", Figures: refused, LastAnswerS: 3.2}},
		Propagation: &load.Propagation{Probes: 10, TimeoutMS: 5000, Nodes: []load.NodeShown{{Node: "died", Shown: never}}},
	}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"dead 0 - - - 7 connection refused; never answered", "refused; last answer at 3.2s", "died 7 3 2ms >5s >5s >5s"} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}

func TestTheTitleSaysHowLongALoadTook(t *testing.T) {
	for seconds, want := range map[float64]string{0.0203: "20ms", 15.994: "16s", 90.01: "1m30s"} {
		if got := loadTitle(&load.Result{Seconds: seconds}); !strings.Contains(got, " for "+want+",") {
			t.Errorf("%q, want %s", got, want)
		}
	}
}

// TestAnotherMachineIsOnlyLoadedOnPurpose asks the guard alone, which connects
// to nothing.
func TestAnotherMachineIsOnlyLoadedOnPurpose(t *testing.T) {
	const here, there = "http://127.0.0.1:7400/v1/services/{name}", "http://edge.example/{name}"
	asked := ""
	answer := func(yes bool) func(string) bool {
		return func(question string) bool { asked = question; return yes }
	}
	for _, tc := range []struct {
		urls []string
		yes  bool
		ask  func(string) bool
		want string
	}{
		{[]string{here, "http://localhost:7401", "https://[::1]:7401"}, false, nil, ""},
		{[]string{here, there}, false, nil, "--yes"},
		{[]string{there}, true, nil, ""},
		{[]string{there}, false, answer(true), ""},
		{[]string{there}, false, answer(false), "nothing was sent"},
	} {
		err := mayLoad(tc.urls, tc.yes, tc.ask)
		if tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("mayLoad(%q, %v) = %v, want %q", tc.urls, tc.yes, err, tc.want)
		}
	}
	several := loadFlags{options: load.Options{URL: here, Nodes: []string{here, there}}}
	if err := mayLoad(several.loaded(), false, nil); err == nil {
		t.Error("only the first of several nodes is looked at")
	}
	if !strings.Contains(asked, "edge.example") {
		t.Errorf("the question %q does not name the machine", asked)
	}
}

func TestAFileOfNamesIsReadUpToTheLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "names")
	testkit.WriteFile(t, path, "web\rdb\r\n\nshop/cart\r")
	if names, err := namesIn(path); err != nil || strings.Join(names, " ") != "web db shop/cart" {
		t.Errorf("%q, %v", names, err)
	}
	testkit.WriteFile(t, path, strings.Repeat("a\n", mostNames+5))
	if _, err := namesIn(path); err == nil || !strings.Contains(err.Error(), "line 1000001: more than 1000000 names") {
		t.Error(err)
	}
}

func TestMoreStaleAnswersFailAComparison(t *testing.T) {
	for _, tc := range []struct {
		before, now uint64
		want        string
	}{
		{0, 0, "0 % 0 % same"}, {0, 30, "0 % 3 % same"}, {0, 400, "0 % 40 % worse"}, {450, 505, "45 % 50.5 % unclear"},
		{400, 410, "40 % 41 % same"}, {10, 1000, "1 % 100 % worse"}, {400, 0, "40 % 0 % better"},
	} {
		var out strings.Builder
		old, now := &load.Result{All: load.Figures{Count: 1000, Stale: tc.before}}, &load.Result{All: load.Figures{Count: 1000, Stale: tc.now}}
		err := printLoad(&cli.Globals{Stdout: &out, Stderr: &out}, JSON{Result: now}, old, nil)
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), "stale "+tc.want) || (err != nil) != strings.HasSuffix(tc.want, "worse") {
			t.Errorf("%+v: %v\n%s", tc, err, &out)
		}
	}
}
