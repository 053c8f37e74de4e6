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

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/loadcmd"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestALoadTestOfEachKindAgainstARealNode(t *testing.T) {
	admin, _ := realNode(t)
	dir := t.TempDir()
	saved, drawn := filepath.Join(dir, "result.json"), filepath.Join(dir, "plot.svg")
	code, out, errs := command(t, admin, "load", "--for", "300ms", "--rate", "400", "--connections", "8", "--mix", "lookup=2,batch=1,watch=1",
		"--invalidate", "50/s", "--fail", "failed>0", "--fail", "unanswered>0", "--fail", "rate<0", "--save", saved, "--svg", drawn)
	if code != cli.ExitDone {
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
	var second loadcmd.JSON
	if !strings.Contains(errs, "at least 6s") {
		t.Errorf("no warning of a short comparison: %s", errs)
	}
	if err := json.Unmarshal([]byte(out), &second); err != nil || code != cli.ExitMissed || !strings.Contains(errs, "p50>1ns") || len(second.Compared) == 0 {
		t.Errorf("load = %d %s, %v\n%s", code, errs, err, out)
	}
}

// One node stands for two, under two addresses.
func TestALoadTestOfSeveralNodesHasRowsForEach(t *testing.T) {
	admin, _ := realNode(t)
	other := strings.Replace(admin, "http://127.0.0.1", "localhost", 1)
	code, out, errs := command(t, admin, "load", "--data", admin, "--data", other, "--for", "200ms", "--rate", "100", "--invalidate", "20",
		"--timeout", testkit.Patience.String(), "--fail", "failed>0", "--fail", "rate<0", "--fail", "propagation.missed>0")
	if code != cli.ExitDone || !regexp.MustCompile(`all nodes +2 +0 `).MatchString(out) || strings.Count(out, "\n"+admin+" ") != 2 || strings.Count(out, "\nhttp://"+other+" ") != 2 {
		t.Errorf("load = %d %s\n%s", code, errs, out)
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
		if code, _, errs := command(t, node.URL, append([]string{"load", "--for", "20ms", "--rate", "100", "--ca", authority, "--fail", "failed>0", "--fail", "rate<0"}, more...)...); code != cli.ExitDone {
			t.Fatalf("load %q = %d %s", more, code, errs)
		}
	}
	for path, want := range map[string]string{"/v1/services/web": "Bearer secret", "/other/web": ""} {
		if got, _ := tokens.Load(path); got != want {
			t.Errorf("%s got the token %q, want %q", path, got, want)
		}
	}
}

func TestALoadTestOfDataPortsNeedsNoAdminPort(t *testing.T) {
	data, _ := realNode(t)
	if code, out, errs := command(t, newFakeNode(t, nil).URL, "load", "--data", data, "--for", "50ms", "--rate", "100"); code != cli.ExitDone {
		t.Errorf("load = %d %s\n%s", code, errs, out)
	}
}
