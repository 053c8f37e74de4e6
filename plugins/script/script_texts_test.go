package script_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
)

var textSeeds = flag.Int("text-seeds", 4, "how many batches of cases to compare with Node.js")

func TestURLsAndTextsAreAsInNode(t *testing.T) {
	testkit.Integration(t, "Node.js")
	const count = 100 // of each kind, so that a batch fits into the time of a filter
	if version, _ := exec.CommandContext(t.Context(), "node", "-p", "process.versions.ada").Output(); !strings.HasPrefix(string(version), "2.9.") {
		t.Skip("Node.js 20 or 22 is not installed; later ones follow a later standard")
	}
	cases := string(must(os.ReadFile("testdata/texts.js")))
	node := exec.CommandContext(t.Context(), "node", "--input-type=module")
	node.Stdin = strings.NewReader(fmt.Sprintf("%s\nfor (let seed = 0; seed < %d; seed++) console.log(results(seed, %d).join('\\n'));", cases, *textSeeds, count))
	node.Stderr = os.Stderr
	want := strings.Split(strings.TrimSpace(string(must(node.Output()))), "\n")

	trial := runFilter(t, "may: [deny], needs: {query: [seed, at]}", fmt.Sprintf(`%s
let seed, lines;
export function filter(_, { query }) {
  if (seed !== query.seed) lines = results(Number((seed = query.seed)), %d);
  return { deny: 400, reason: lines[query.at] };
}`, cases, count))
	rec, batch, differences := record(t, web), len(want) / *textSeeds, 0
	for i, line := range want {
		out, err := trial.Call(rec, &filter.Case{Params: map[string]string{"seed": fmt.Sprint(i / batch), "at": fmt.Sprint(i % batch)}})
		if err != nil {
			t.Fatal(err)
		}
		if got := out.Denied.Reason; got != line[:min(len(line), 1024)] {
			if differences++; differences <= 40 {
				t.Errorf("\nengine:  %s\nNode.js: %s", got, line)
			}
		}
	}
	t.Logf("%d of %d cases differ", differences, len(want))
}

// The values are those of Node.js 20.
func TestURLsAndTextsFollowTheStandard(t *testing.T) {
	evaluate := evaluator(t, "", filter.Case{})
	for _, c := range [][2]string{
		{`new URL("https://other.example\\.corp.example/mcp").hostname`, `"other.example"`},
		{`Object.assign(new URL("http://u@h.example/a"), {protocol: "https", hash: "x", password: "p/#"})`, `"https://u:p%2F%23@h.example/a#x"`},
		{`["grpc://10.0.0.1:50051", "http://0x7f.1", "http://Bücher.example"].map(u => new URL(u))`, `["grpc://10.0.0.1:50051","http://127.0.0.1/","http://xn--bcher-kva.example/"]`},
		{`(p => (p.delete("tag", "a"), [p.has("tag", "a"), String(p)]))(new URLSearchParams("tag=a&tag=b"))`, `[false,"tag=b"]`},
		{`new TextDecoder("utf-8", {fatal: true}).decode(Uint8Array.of(255))`, "TypeError"},
		{`new TextDecoder("latin1")`, "RangeError"},
		{`new TextDecoder().decode(Uint8Array.of(0xed, 0xa0, 0x80, 0xf0, 0x9f)).length`, "4"},
		{`new TextDecoder("utf-8", {ignoreBOM: true}).decode(Uint8Array.of(0xef, 0xbb, 0xbf)).length`, "1"},
		{`(d => [d.decode(Uint8Array.of(0xc3), {stream: true}), d.decode(Uint8Array.of(0xbc))])(new TextDecoder())`, `["","ü"]`},
	} {
		if got := evaluate(c[0]); got != c[1] && !strings.Contains(got, ": "+c[1]+": ") {
			t.Errorf("%s is %s, want %s", c[0], got, c[1])
		}
	}
}
