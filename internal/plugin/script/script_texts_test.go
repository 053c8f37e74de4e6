package script_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
)

var textSeeds = flag.Int("text-seeds", 4, "how many batches of cases to compare with Node.js")

func TestURLsAndTextsAreAsInNode(t *testing.T) {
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
