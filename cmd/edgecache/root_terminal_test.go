package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
)

// hostile is a text that a malicious registry could send. It would change the
// title of the window, print in red, clear the screen, overwrite a line, and
// change the direction of writing.
const hostile = "\x1b]0;owned\x07\x1b[31mred\x1b[2J\rx\u009b1m\u202etxt.exe\u2066"

// ordinary is text that users really write.
const ordinary = "Müller größe 注册表 сервис خدمة שירות 👩‍👩‍👧 🏴󠁧󠁢󠁥󠁮󠁧󠁿 café a\u00a0b \u200fسلام می\u200cخواهم"

// obeyed matches the characters that a terminal would obey.
var obeyed = regexp.MustCompile(`[\x00-\x08\x0b-\x1f\x7f-\x{9f}\x{2028}-\x{202e}\x{2066}-\x{2069}]`)

// TestNothingThatIsShownCommandsATerminal puts escape sequences everywhere: in
// the answers of a node, in files, and in the command line.
func TestNothingThatIsShownCommandsATerminal(t *testing.T) {
	quoted, err := json.Marshal(hostile)
	if err != nil {
		t.Fatal(err)
	}
	answer := func(text string) fakeAnswer {
		return fakeAnswer{200, strings.ReplaceAll(text, `"BAD"`, string(quoted))}
	}
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/services/web": answer(`{"age_ms":1,"stale":false,"name":"BAD","registry":"BAD","kind":"BAD","index":1,"instances":[{"id":"BAD","address":"BAD","zone":"BAD","version":"BAD","health":"BAD","tags":["BAD"]}],"versions":[{"version":"BAD","status":"BAD","labels":["BAD"]}]}`),
		"GET /v1/services":     answer(`{"services":[{"name":"BAD","registry":"BAD","kind":"BAD"}],"complete":true}`),
		"GET /v1/status":       answer(`{"node":"BAD","version":"BAD","faults":[{"text":"BAD"}],"store":{"state":"BAD","error":"BAD"}}`),
		"GET /v1/registries":   answer(`{"registries":[{"name":"BAD","type":"BAD","kind":"BAD","state":"down","breaker":"BAD","last_error":"BAD","left_out":2,"flaws":["BAD"]}]}`),
		"GET /v1/plugins":      answer(`{"plugins":[{"name":"BAD","kind":"BAD","plugin":"BAD","sha256":"BAD","state":"BAD","error":"BAD"}]}`),
		"GET /v1/entries":      answer(`{"entries":[{"name":"BAD","registry":"BAD","state":"BAD","tier":"BAD"}]}`),
		"GET /v1/busiest":      answer(`{"reads":1,"clients":[{"address":"BAD","token":"BAD","way":"BAD"}],"keys":[{"registry":"BAD","name":"BAD"}]}`),
		"GET /v1/members":      answer(`{"members":[{"name":"BAD","state":"BAD","address":"BAD","zone":"BAD","version":"BAD"}]}`),
		"GET /v1/keyring":      answer(`{"done":false,"members":[{"name":"BAD","keys":["BAD"],"error":"BAD"}]}`),
		"POST /v1/invalidate":  answer(`{"id":"BAD","members":2,"confirmed":["a"],"pending":["BAD"],"fenced":["BAD"],"done":true}`),
		"POST /v1/refresh":     answer(`{"id":"BAD","services":[{"name":"BAD","registry":"BAD","result":"failed","error":"BAD"}]}`),
		"GET /v1/services/db":  {502, strings.ReplaceAll(`{"type":"urn:edgecache:registry-failed","detail":"BAD","registries":[{"registry":"BAD","outcome":"down","error":"BAD"}]}`, `"BAD"`, string(quoted))},
	})
	broken := filepath.Join(t.TempDir(), "broken.yaml")
	testkit.WriteFile(t, broken, "registries: [{name: \""+hostile+"\", x: ]]\n")
	manifest := filepath.Join(t.TempDir(), "x.yaml")
	testkit.WriteFile(t, manifest, "name: \""+hostile+"\"\nkind: filter\n")
	for _, args := range [][]string{
		{"get", "web"}, {"get", "db"}, {"list"}, {"status"}, {"top", "--once", "--interval", "100ms"}, {"busiest"}, {"members"}, {"keyring", "list"},
		{"invalidate", "web"}, {"refresh", "web"}, {"get", hostile}, {"get", "web", "--view", hostile}, {hostile}, {"--" + hostile},
		{"check", "--config", broken}, {"serve", "--config", broken}, {"check", "--config", hostile}, {"check", "--set", hostile + "=1"},
		{"plugin", "inspect", hostile}, {"plugin", "inspect", "--manifest", manifest, "../../wasm-examples/zone-affinity/c/zone.wasm"},
	} {
		for _, output := range []string{"table", "json"} {
			var out, errs bytes.Buffer
			line := args
			if clientCommand(args[0]) {
				line = append(slices.Clone(args), "--address", node.URL, "-o", output)
			}
			run(t.Context(), line, &out, &errs)
			if bad := obeyed.FindString(out.String() + errs.String()); bad != "" || out.Len()+errs.Len() == 0 {
				t.Errorf("%q lets %q through:\n%q\n%q", line, bad, out.String(), errs.String())
			}
		}
	}
	_, out, _ := command(t, node.URL, "get", "web", "-o", "json")
	var web struct{ Name string }
	if err := json.Unmarshal([]byte(out), &web); err != nil || web.Name != hostile {
		t.Errorf("get -o json is not the node's JSON: %v, %q", err, web.Name)
	}
}

func clientCommand(name string) bool {
	for _, c := range clientCommands(&cli.Globals{}) {
		if c.Name() == name {
			return true
		}
	}
	return false
}

func TestOrdinaryTextStaysAsTyped(t *testing.T) {
	text, err := json.Marshal(ordinary)
	if err != nil {
		t.Fatal(err)
	}
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/services/web": {200, `{"name":"web","registry":"files","kind":"service","instances":[{"id":` + string(text) + `,"address":"a"}]}`},
	})
	for _, output := range []string{"table", "json"} {
		if code, out, errs := command(t, node.URL, "get", "web", "-o", output); code != 0 || !strings.Contains(out, ordinary) {
			t.Errorf("get -o %s = %d, %s\n%s\nwant %s in it", output, code, errs, out, ordinary)
		}
	}
}

func TestDocumentsStayAsTheyAreWhereNoTerminalIs(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{"GET /v1/services/web": {200, hostile + "\xff"}})
	file, err := os.Create(filepath.Join(t.TempDir(), "document"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	run(t.Context(), []string{"get", "web", "--view", "document", "--address", node.URL}, file, io.Discard)
	if got, err := os.ReadFile(file.Name()); err != nil || string(got) != hostile+"\xff" {
		t.Errorf("the document became %q, %v", got, err)
	}
}
