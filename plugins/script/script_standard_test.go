package script_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var update = flag.Bool("update", false, "write the answers of Node.js into "+standardFile)

const (
	standardFile = "testdata/standard.txt"
	arrow        = " ⇒ "
)

// A standardCase is a line of standardFile.
type standardCase struct {
	line             int // counted from 0
	expression, want string
}

// readStandard returns the file's lines, its cases, and a script whose answer(n) evaluates the nth case.
func readStandard(t *testing.T) (lines []string, cases []standardCase, code string) {
	t.Helper()
	text, err := os.ReadFile(standardFile)
	if err != nil {
		t.Fatal(err)
	}
	code = `const base = config.url, get = (path, options) => fetch(base + path, options);
const stream = (...texts) => ReadableStream.from(texts.map((text) => new TextEncoder().encode(text)));
const answer = (n) => all[n]().then((value) => JSON.stringify(value) ?? "undefined", (error) => "throws " + error.name), all = [`
	lines = strings.Split(string(text), "\n")
	for n, line := range lines {
		if expression, want, _ := strings.Cut(line, arrow); line != "" && line[0] != '#' {
			cases = append(cases, standardCase{n, expression, want})
			code += "\nasync () => " + expression + ","
		}
	}
	return lines, cases, code + "];\n"
}

func TestFetchAndItsClassesAreTheStandardOnes(t *testing.T) {
	_, cases, code := readStandard(t)
	a := runAdapter(t, code+"export const lookup = async (n) => ({metadata: {said: await answer(n)}});", echo)
	for n, c := range cases {
		if got := said(t.Context(), a, strconv.Itoa(n)); got != c.want {
			t.Errorf("%s\ngives %s\nwant  %s", c.expression, got, c.want)
		}
	}
}

func TestNodeGivesTheStandardAnswers(t *testing.T) {
	testkit.Integration(t, "Node.js")
	if err := exec.CommandContext(t.Context(), "node", "-e", "new Response().bytes(), AbortSignal.any([])").Run(); err != nil {
		testkit.Missing(t, fmt.Sprintf("Node.js 20.16 or newer is not installed: %v", err))
	}
	server := httptest.NewServer(http.HandlerFunc(echo))
	defer server.Close()
	lines, cases, code := readStandard(t)
	node := exec.CommandContext(t.Context(), "node", "--input-type=module")
	node.Stdin = strings.NewReader(fmt.Sprintf("const config = {url: %q};", server.URL) + code + `
setInterval(() => {}, 1000); // AbortSignal.timeout does not keep the process alive
const answers = [];
for (const n of all.keys()) answers.push(await answer(n));
process.stdout.write(JSON.stringify(answers), () => process.exit());`)
	node.Stderr = t.Output()
	var answers []string
	if out, err := node.Output(); err != nil || json.Unmarshal(out, &answers) != nil {
		t.Fatalf("Node.js says %s: %v", out, err)
	}
	for n, c := range cases {
		if lines[c.line] = c.expression + arrow + answers[n]; answers[n] != c.want && !*update {
			t.Errorf("in Node.js, %s\ngives %s\nwant  %s", c.expression, answers[n], c.want)
		}
	}
	if *update {
		if err := os.WriteFile(standardFile, []byte(strings.Join(lines, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
