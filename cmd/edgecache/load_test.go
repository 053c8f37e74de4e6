package main

import (
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestALoadTestOfEachKindAgainstARealNode(t *testing.T) {
	admin, _ := realNode(t)
	dir := t.TempDir()
	saved, drawn := filepath.Join(dir, "result.json"), filepath.Join(dir, "plot.svg")
	code, out, errs := command(t, admin, "load", "--for", "300ms", "--rate", "400", "--connections", "8", "--mix", "lookup=2,batch=1,watch=1",
		"--invalidate", "50/s", "--fail", "failed>0", "--fail", "unanswered>0", "--save", saved, "--svg", drawn)
	if code != exitDone {
		t.Fatalf("load = %d %s\n%s", code, errs, out)
	}
	text, err := os.ReadFile(saved)
	if err != nil {
		t.Fatal(err)
	}
	var r load.Result
	if err := json.Unmarshal(text, &r); err != nil {
		t.Fatal(err)
	}
	if len(r.Kinds) != len(load.KindNames) || r.All.Count != 120 || r.Names != 2 {
		t.Errorf("%d requests of %d names and these kinds: %+v", r.All.Count, r.Names, r.Kinds)
	}
	for _, k := range r.Kinds {
		if !strings.Contains(out, k.Kind) || k.Count == 0 {
			t.Errorf("%s: %+v in\n%s", k.Kind, k, out)
		}
	}
	if svg, err := os.ReadFile(drawn); err != nil || !strings.HasPrefix(string(svg), "<svg") {
		t.Errorf("--svg wrote %.20q, %v", svg, err)
	}
	code, out, errs = command(t, admin, "load", "--for", "50ms", "--compare", saved, "--fail", "p50>1ns", "--output", "json")
	var second loadJSON
	if !strings.Contains(errs, "at least 6s") {
		t.Errorf("no warning of a short comparison: %s", errs)
	}
	if err := json.Unmarshal([]byte(out), &second); err != nil || code != exitMissed || !strings.Contains(errs, "p50>1ns") || len(second.Compared) == 0 {
		t.Errorf("load = %d %s, %v\n%s", code, errs, err, out)
	}
}

// One node stands for two, under two addresses.
func TestALoadTestOfSeveralNodesHasRowsForEach(t *testing.T) {
	admin, _ := realNode(t)
	other := strings.Replace(admin, "http://127.0.0.1", "localhost", 1)
	code, out, errs := command(t, admin, "load", "--data", admin, "--data", other, "--for", "200ms", "--rate", "100", "--invalidate", "20",
		"--timeout", testkit.Patience.String(), "--fail", "failed>0", "--fail", "propagation.missed>0")
	if code != exitDone || !regexp.MustCompile(`all nodes +2 +0 `).MatchString(out) || strings.Count(out, "\n"+admin+" ") != 2 || strings.Count(out, "\nhttp://"+other+" ") != 2 {
		t.Errorf("load = %d %s\n%s", code, errs, out)
	}
}

func TestADeadNodeDoesNotLookQuick(t *testing.T) {
	refused := load.Figures{Failed: 7, Failures: []load.Failure{{Reason: "connection refused", Count: 7}}, OldestS: -1}
	never := load.Shown{Missed: 3, Latency: load.Latency{P50: 2, P90: 5001, P99: 5001, Max: 5001}}
	var out strings.Builder
	g := &globals{stdout: &out}
	if err := g.printLoadTables(&load.Result{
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

func TestStaleAnswersAndOddNamesAreShown(t *testing.T) {
	const odd = "<b>\x1b[31m\u202eא"
	node := newFakeNode(t, map[string]fakeAnswer{"GET /web": {200, "{}"}})
	names := filepath.Join(t.TempDir(), "names")
	testkit.WriteFile(t, names, "web\n"+odd+"\n")
	code, out, errs := command(t, node.URL, "load", "--for", "50ms", "--rate", "1000", "--url", node.URL+"/{name}", "--from", names, "--zipf", "0")
	for _, want := range []string{"stale-if-error", "status 404", `<b>\u001b[31m\u202eא`} {
		if !strings.Contains(out, want) {
			t.Errorf("load = %d %s, without %q:\n%s", code, errs, want, out)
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

func TestMistakesOfALoadTestAreFoundBeforeIt(t *testing.T) {
	node := newFakeNode(t, nil)
	for _, tc := range [][]string{
		{"2", "--rate", "--rate", "fast"}, {"2", "--mix", "--mix", "read=1"}, {"2", "--fail", "--fail", "p99"}, {"2", "--names", "--names", "0"},
		{"2", "connections", "--connections", "100000"}, {"2", "--url", "--url", node.URL, "--invalidate", "1"},
		{"2", "twice", "--data", node.URL + "," + node.URL}, {"2", "empty address", "--data", node.URL + ","}, {"2", "--probes", "--probes", "many"},
		{"2", "one for each of the 2 nodes", "--data", node.URL + "," + node.URL + "/b", "--connections", "1"},
		{"1", "--compare", "--compare", "absent.json"}, {"1", "--from", "--from", "absent.txt"},
	} {
		code, _, errs := command(t, node.URL, append([]string{"load"}, tc[2:]...)...)
		if code != int(tc[0][0]-'0') || !strings.Contains(errs, tc[1]) {
			t.Errorf("load %q = %d %q", tc[2:], code, errs)
		}
	}
	if asked := node.requests(); asked != "" {
		t.Errorf("the node was asked %q", asked)
	}
}

// TestTheTokenGoesToTheNodeAlone also checks that --ca is trusted.
func TestTheTokenGoesToTheNodeAlone(t *testing.T) {
	var tokens sync.Map // by path
	node := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tokens.Store(r.URL.Path, r.Header.Get("Authorization"))
		io.WriteString(w, `{"services":[{"name":"web"}],"complete":true}`)
	}))
	defer node.Close()
	authority := filepath.Join(t.TempDir(), "ca.pem")
	testkit.WriteFile(t, authority, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: node.Certificate().Raw})))
	t.Setenv("EDGECACHE_TOKEN", "secret")
	for _, more := range [][]string{nil, {"--url", node.URL + "/other/{name}"}} {
		if code, _, errs := command(t, node.URL, append([]string{"load", "--for", "20ms", "--rate", "100", "--ca", authority, "--fail", "failed>0"}, more...)...); code != exitDone {
			t.Fatalf("load %q = %d %s", more, code, errs)
		}
	}
	for path, want := range map[string]string{"/v1/services/web": "Bearer secret", "/other/web": ""} {
		if got, _ := tokens.Load(path); got != want {
			t.Errorf("%s got the token %q, want %q", path, got, want)
		}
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
