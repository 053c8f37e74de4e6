package e2e_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// endOfExample ends a block of the README after which no process runs.
const endOfExample = "; wait\n```\n"

// Visitors try one example of the README and skip the others, so each has a reader of its own.
func TestReadmesCommandsPrintWhatItSays(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	text, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	above := "" // empty lines, which keep the numbers of the example's lines
	for example := range strings.SplitAfterSeq(string(text), endOfExample) {
		if above == "" || strings.Contains(example, "```console") {
			t.Run("", func(t *testing.T) { followPage(t, "README.md", above+example) })
		}
		above += strings.Repeat("\n", strings.Count(example, "\n"))
	}
}

// notRun matches a block with commands that followFile would leave out.
var notRun = regexp.MustCompile("(?m)^```(sh|bash|shell)\n|^```(text)?\n(\\$ |edgecache |curl )")

// buildCommands are the only commands of the guide that no reader runs. CI begins with them.
const buildCommands = "```sh\nmake build\nexport PATH=$PWD/bin:$PATH\n```"

func TestEachCommandOfTheGuidePrintsWhatItSays(t *testing.T) {
	t.Parallel()
	pages, err := fs.Glob(os.DirFS(".."), "docs/guide/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("the guide has no pages: %v", err)
	}
	for _, page := range pages {
		text, err := os.ReadFile(filepath.Join("..", page))
		if err != nil {
			t.Fatal(err)
		}
		if block := notRun.FindString(strings.Replace(string(text), buildCommands, "", 1)); block != "" {
			t.Errorf("%s has commands that no test runs; ```console expected in place of %q", page, block)
		}
		if strings.Contains(string(text), "```console") {
			t.Run(filepath.Base(page), func(t *testing.T) { followFile(t, page) })
		}
	}
}

func TestThePageOfMCPPrintsWhatItSays(t *testing.T) { followFile(t, "docs/connect/mcp.md") }

func TestThePageOfProjectsPrintsWhatItSays(t *testing.T) { followFile(t, "docs/extend/projects.md") }

func TestThePageOfWorkersPrintsWhatItSays(t *testing.T) { followFile(t, "docs/extend/workers.md") }

func TestThePluginsTutorialsCommandsPrintWhatItSays(t *testing.T) {
	followFile(t, "docs/extend/plugins-tutorial.md")
}

func TestTheAdapterTutorialsCommandsPrintWhatItSays(t *testing.T) {
	followFile(t, "docs/extend/adapter-tutorial.md")
}

func TestTheSocketTutorialsCommandsPrintWhatItSays(t *testing.T) {
	followFile(t, "docs/extend/socket-tutorial.md")
}

// followFile does what a reader of a page does, in the page's order and in an empty
// folder, and compares what they see with what the page shows.
//
//   - In a block of ```console, a line that begins with "$ " is a command, and its output
//     follows. "…" stands for anything. A command runs once.
//   - A command that ends in " &" runs in the background. The reader goes on when the program
//     has printed what the page shows and listens, or, if it is a node, is ready.
//   - A command that ends in "# a moment later" or "# a few seconds later" is repeated for
//     [fewSeconds]. So it must change nothing.
//   - A block after a sentence such as "Save this as `edgecache.yaml`:" is that file.
//     "Replace" writes the file anew, "Add" appends, and "Change" applies a ```diff.
//   - Commands that cannot run here, such as those that need root, stand in ```text.
func followFile(t *testing.T, page string) {
	testkit.WithoutRace(t) // the reader's node never has the detector
	t.Parallel()
	text, err := os.ReadFile(filepath.Join("..", page))
	if err != nil {
		t.Fatal(err)
	}
	followPage(t, page, string(text))
}

// samplePage has everything that a page may contain.
const samplePage = `
` + "```console" + `
$ edgecache serve &
… msg="serving ./services.yaml, a sample written just now: edit it, changes are seen at once"
…
… msg=serving node=vm version=918ffa7 http=127.0.0.1:7400 admin=127.0.0.1:7401 registries=1
$ curl -i http://127.0.0.1:7400/v1/services/example
HTTP/1.1 200 OK
…
Cache-Status: edgecache; hit; ttl=119
Age: 0
…
{"age_ms":984,"stale":false,"name":"example",…,
 "instances":[{"id":"example-1",…
$ edgecache invalidate example
d0df4db644b8d2dd/db517f392859add6/1 confirmed by 1 of 1 member in 3.6ms; matched 1 in this node's memory
` + "```" + `

Save this as ` + "`a.txt`" + `:

` + "```yaml\none\ntwo\n```" + `

Change ` + "`a.txt`" + `:

` + "```diff\n one\n-two\n+three\n```" + `

Add this to ` + "`a.txt`" + `:

` + "```yaml\nfour\n```" + `

` + "```console" + `
$ cat a.txt - <<END
five
END
one
three
four
five
$ echo one \
    two
one two
` + "```" + `
`

func TestASampleOfAPage(t *testing.T) {
	t.Parallel()
	followPage(t, "a sample", samplePage)
}

// TestTheTutorialsFilterInEachLanguage builds the filter of docs/extend/plugins-tutorial.md from
// each of the sources that the page links to, and runs the page's fixture.
func TestTheTutorialsFilterInEachLanguage(t *testing.T) {
	withCompilers(t)
	t.Parallel()
	page, err := os.ReadFile("../docs/extend/plugins-tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	steps, err := stepsOf(string(page))
	if err != nil {
		t.Fatal(err)
	}
	asc, err := filepath.Abs("../wasm-examples/node_modules/.bin")
	if err != nil {
		t.Fatal(err)
	}
	binary := shipped(t)
	for lang, source := range map[string]string{"rust": "settled.rs", "c": "settled.c", "as": "settled.ts"} {
		t.Run(lang, func(t *testing.T) {
			dir := t.TempDir()
			plugin := func(args ...string) (string, error) {
				cmd := exec.Command(binary, append([]string{"plugin"}, args...)...)
				cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+os.Getenv("PATH")+string(filepath.ListSeparator)+asc)
				out, err := cmd.CombinedOutput()
				return string(out), err
			}
			if out, err := plugin("new", "--lang", lang, "settled"); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			testkit.WriteFile(t, filepath.Join(dir, "settled", source), tutorialSource(t, source))
			for _, s := range steps {
				if strings.HasPrefix(s.file, "settled/") && strings.HasSuffix(s.file, ".yaml") {
					testkit.WriteFile(t, filepath.Join(dir, s.file), s.text)
				}
			}
			if out, err := plugin("build", "settled"); strings.Contains(out, "is not installed here") || strings.Contains(out, "target may not be installed") {
				t.Skip(out)
			} else if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			if out, err := plugin("test", "settled"); err != nil || !strings.Contains(out, "3 cases") {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// TestTheSocketTutorialsRustBuilds leaves running the adapter to the page's Go, and to
// the tests of the Rust kit.
func TestTheSocketTutorialsRustBuilds(t *testing.T) {
	withCompilers(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "roster")
	if out, err := exec.Command(shipped(t), "plugin", "new", "--kind", "adapter", "--lang", "rust", "--dir", dir, "roster").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	testkit.WriteFile(t, filepath.Join(dir, "roster.rs"), tutorialSource(t, "roster.rs"))
	out, err := exec.Command(shipped(t), "plugin", "build", dir).CombinedOutput()
	if strings.Contains(string(out), "is not installed here") || strings.Contains(string(out), "target may not be installed") {
		t.Skip(string(out))
	} else if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// tutorialSource returns a tutorial's plugin in another language than Go.
func tutorialSource(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../wasm-examples/tutorials", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// withCompilers is for tests that build plugins in other languages than Go.
func withCompilers(t *testing.T) {
	t.Helper()
	testkit.Integration(t, "compilers")
	testkit.WithoutRace(t) // they use the shipped program
}

// A step is one thing that a page tells its reader to do: type a command, or
// write a file.
type step struct {
	line    int    // its number in the page
	command string // "": the step writes a file
	prints  string // what the command prints, according to the page

	verb, file, text string // verb is what to do with the file: "save", "replace", "add" or "change"
}

var (
	aBlock = regexp.MustCompile("(?ms)^```([^\n]*)\n(.*?)^```$")
	// toWrite matches the end of a sentence which says that the next block is a
	// file.
	toWrite = regexp.MustCompile("(?i)\\b(save|replace|add|change)\\b[^`:.]*`([^`]+)`[^`:]*:\n\n$")
	// aPrompt matches the start of a command.
	aPrompt = regexp.MustCompile(`(?m)^\$ `)
)

// stepsOf returns the steps that a page tells its reader to do.
func stepsOf(page string) (steps []step, err error) {
	for _, at := range aBlock.FindAllStringSubmatchIndex(page, -1) {
		language, text := page[at[2]:at[3]], page[at[4]:at[5]]
		line := strings.Count(page[:at[4]], "\n") + 1
		file := toWrite.FindStringSubmatch(page[:at[0]])
		switch {
		case language == "console":
			steps = append(steps, commandsOf(text, line)...)
		case language != "text" && aPrompt.MatchString(text):
			err = errors.Join(err, fmt.Errorf("line %d: a block with commands is ```console, or ```text if they cannot run in a test", line))
		case file != nil:
			steps = append(steps, step{line: line, verb: strings.ToLower(file[1]), file: file[2], text: text})
		}
	}
	if len(steps) == 0 {
		err = errors.Join(err, errors.New("no block of ```console: the page has nothing that a reader could try"))
	}
	return steps, err
}

// commandsOf returns the commands of a block. line is the number of the block's
// first line in the page.
func commandsOf(block string, line int) (steps []step) {
	lines := strings.Split(strings.TrimSuffix(block, "\n"), "\n")
	for i := 0; i < len(lines); {
		s := step{line: line + i, command: strings.TrimPrefix(lines[i], "$ ")}
		for i++; i < len(lines) && commandGoesOn(s.command); i++ {
			s.command += "\n" + lines[i]
		}
		for ; i < len(lines) && !strings.HasPrefix(lines[i], "$ "); i++ {
			s.prints += lines[i] + "\n"
		}
		steps = append(steps, s)
	}
	return steps
}

var hereDocument = regexp.MustCompile(`<<['"]?(\w+)`)

// commandGoesOn reports whether the next line belongs to a command too.
func commandGoesOn(command string) bool {
	if end := hereDocument.FindStringSubmatch(command); end != nil {
		return !strings.HasSuffix(command, "\n"+end[1])
	}
	return strings.HasSuffix(command, `\`)
}

// varies are the values that differ from one run to the next. Each is replaced by a word,
// in the page and in what is printed, before the two are compared.
var varies = []struct{ pattern, word string }{
	{`\d{4}-\d\d-\d\dT[\d:.]+Z`, "TIME"},          // the clock
	{`\b\d+(\.\d+)?(ns|µs|ms|s|m|h)\b`, "TOOK"},   // how long something took, or how long ago it was
	{`\(cached\)`, "TOOK"},                        // go test prints this in place of the time that it took
	{`("age_ms":|Age: )\d+(\.\d+)?`, "${1}AGE"},   // the age of an answer
	{`(ttl=-?)\d+`, "${1}TTL"},                    // the sign stays, because it tells whether the TTL is over
	{`\b[0-9a-f]{12,}\b`, "ID"},                   // hashes; ids of invalidations, which are random; indexes, which depend on the clock
	{`[A-Za-z0-9+/]{43}=`, "KEY"},                 // a key that was made just now
	{`(version=|\w  edgecache )[\w.-]+`, "${1}V"}, // the program's version
	{`[ \t]+`, " "},                               // columns are as wide as their widest value
	{`\r`, ""},                                    // the ends of HTTP's lines
}

// steady returns a text in which everything that varies is replaced.
func steady(text string) string {
	for _, v := range varies {
		text = regexp.MustCompile(v.pattern).ReplaceAllString(text, v.word)
	}
	return strings.TrimSpace(text)
}

// isShown reports whether a command printed what its page shows. The page may
// break a long line if the next line begins with a space. A command in the
// background may print more than the page shows.
func isShown(page, printed string, background bool) bool {
	pattern := strings.NewReplacer("\n…", `(\n.*?)?`, "…", `.*?`, "\n ", `\s*`).Replace(regexp.QuoteMeta(steady(page)))
	if !background {
		pattern += "$"
	}
	return regexp.MustCompile("(?s)^" + pattern).MatchString(steady(printed))
}

func TestWhatAPageShows(t *testing.T) {
	for _, tc := range []struct {
		page, printed    string
		background, want bool
	}{
		{page: "a\nb\n", printed: "a\r\nb", want: true},
		{page: "a\nb\n", printed: "a\nc"},
		{page: "a\n", printed: "a\nb"},
		{page: "", printed: "an error"},
		{page: "a\n", printed: "a\nb", background: true, want: true},
		{page: "a\n…\nd\n", printed: "a\nb\nc\nd", want: true},
		{page: "a\n…\nd\n", printed: "a\nd", want: true},
		{page: "a\n…\nd\n", printed: "a\nb\nc"},
		{page: `{"a":1,` + "\n" + ` "b":…}`, printed: `{"a":1,"b":[2,3]}`, want: true},
		{page: "10.0.0.1:80\n10.0.0.2:80", printed: "10.0.0.1:8010.0.0.2:80"},
		{page: "hit; ttl=12", printed: "hit; ttl=119", want: true},
		{page: "hit; ttl=12", printed: "hit; ttl=-3"},
		{page: "up 43s", printed: "up 1.6s", want: true},
	} {
		if got := isShown(tc.page, tc.printed, tc.background); got != tc.want {
			t.Errorf("%q is what the page shows as %q: %v, want %v", tc.printed, tc.page, got, tc.want)
		}
	}
}
