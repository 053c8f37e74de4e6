package suite

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Some of these rows fail their test, so each runs in a process of its own.
func TestARepeatExcusesAFailureButNoWrongAnswer(t *testing.T) {
	type plays = []func(testing.TB)
	var (
		pass = func(t testing.TB) { Wrong(t) }
		skip = func(t testing.TB) { t.Skip("no root") }
		miss = func(t testing.TB) { t.Errorf("%d calls", 7) }
		leak = func(t testing.TB) { defer Wrong(t, "a leak"); t.Fatal("no answer") }
		hang = func(t testing.TB) {
			t.Cleanup(func() { t.Log("failed:", t.Failed()) })
			t.Fatalf("no %s", "answer")
			panic("the row goes on")
		}
	)
	cases := map[string]struct {
		plays plays
		limit time.Duration
		want  Verdict
		log   string
	}{
		"passes":      {plays{pass}, RepeatTime, Passed, ""},
		"is skipped":  {plays{skip}, RepeatTime, Skipped, ""},
		"misses once": {plays{miss, pass}, RepeatTime, Unsteady, "7 calls\n"},
		"hangs once":  {plays{hang, pass}, RepeatTime, Unsteady, "no answer\nfailed: true\n"},
		"fails twice": {plays{miss, hang}, RepeatTime, Failed, "7 calls\n"},
		"then skips":  {plays{miss, skip}, RepeatTime, Failed, "7 calls\n"},
		"is too late": {plays{miss, pass}, 0, Failed, "7 calls\n"},
		"leaks once":  {plays{leak, pass}, RepeatTime, Failed, ""},
	}
	const chosen = "EDGECACHE_TEST_ROW"
	if c, ok := cases[os.Getenv(chosen)]; ok {
		n := -1
		r := &Row{Name: "git/leaf", Play: func(t testing.TB) { n++; c.plays[n](t) }}
		r.Try(t)
		fmt.Print(Repeat(t, c.limit, []*Row{r}))
		fmt.Println("verdict:", r.Verdict)
		return
	}
	for name, c := range cases {
		dir, cmd := t.TempDir(), exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), chosen+"="+name, logFolder+"="+dir)
		out, err := cmd.CombinedOutput()
		if (err != nil) != (c.want == Failed) || !strings.Contains(string(out), "verdict: "+string(c.want)) {
			t.Errorf("a row that %s: %v, want %s:\n%s", name, err, c.want, out)
		}
		if named := strings.HasPrefix(string(out), string(c.want)+" "+t.Name()+"/git/leaf"); named != (len(c.plays) > 1) {
			t.Errorf("a row that %s has the summary\n%s", name, out)
		}
		if log, _ := os.ReadFile(filepath.Join(dir, "git-leaf.log")); string(log) != c.log {
			t.Errorf("a row that %s leaves the log %q, want %q", name, log, c.log)
		}
	}
}
