//go:build linux

package scorecard_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	enabled   = flag.Bool("scorecard", false, "run the rows, which takes minutes")
	quick     = flag.Bool("quick", false, "run the selection of CI, for this build only, and idle for 15 s")
	only      = flag.String("rows", "", "run only the rows whose names match this regular expression")
	beside    = flag.String("beside", "4cdbddcb", "the commit that this build is set beside")
	ready     = flag.String("program", "", "take this edgecache for this build, and build none")
	released  = flag.String("release", "", "take this edgecache for the commit of -beside, and build none")
	writePage = flag.Bool("page", false, "also write the table into the manual")
)

// A row is one kind of user.
type row struct {
	name   string
	quick  bool // CI runs it
	play   func(*testing.T, program) score
	budget budget
}

// A program is one of the caches that are compared.
type program struct {
	name, path string
	recipes    string // the text of recipesPage in its own manual
}

const (
	thisBuild   = "this build"
	nginx       = "nginx"
	recipesPage = "docs/connect/packages.md"
)

func TestScorecard(t *testing.T) {
	if !*enabled {
		t.Skip("`make scorecard` runs this test")
	}
	rows, programs := chosenRows(t), chosenPrograms(t)
	lines := make([]string, len(rows)*len(programs))
	var all sync.WaitGroup
	for i := range lines {
		r, p := rows[i/len(programs)], programs[i%len(programs)]
		lines[i] = line(r.name, p.name, "not run")
		all.Go(func() {
			t.Run(r.name+"/"+p.name, func(t *testing.T) {
				s := r.play(t, p)
				lines[i] = line(r.name, p.name, s.cells()...)
				if found := r.budget.excesses(s); p.name == thisBuild && found != nil {
					t.Errorf("%s:\n%s", r.name, strings.Join(found, "\n"))
				} else if s.wrong != nil {
					t.Logf("%s, %s: %s", r.name, p.name, s.wrong[0])
				}
			})
		})
		<-time.After(300 * time.Millisecond) // only the start of a row needs a processor
	}
	all.Wait()
	table := tableHead + strings.Join(lines, "")
	fmt.Print("\n", table, "\n")
	if *writePage {
		path := testkit.InRepository(t, "docs/reference/scorecard.md")
		method, _, _ := strings.Cut(readFile(t, path), tableHead)
		testkit.WriteFile(t, path, method+table)
	}
}

func chosenRows(t *testing.T) []row {
	if *writePage && (*quick || *only != "") {
		t.Fatal("-page needs the whole table: leave out -quick and -rows")
	}
	names, err := regexp.Compile(*only)
	must(t, err)
	rows := slices.DeleteFunc(mirrorRows(), func(r row) bool { return *quick && !r.quick || !names.MatchString(r.name) })
	if len(rows) == 0 {
		t.Fatalf("no row matches %q; docs/reference/scorecard.md has their names", *only)
	}
	return rows
}

func chosenPrograms(t *testing.T) []program {
	build := program{thisBuild, *ready, readFile(t, testkit.InRepository(t, recipesPage))}
	if build.path == "" {
		build.path = filepath.Join(t.TempDir(), "edgecache")
		must(t, testkit.BuildJumpingNode(build.path))
	}
	if *quick {
		return []program{build}
	}
	// Programs are kept by commit, so a name that moves, such as HEAD, is resolved first.
	commit := strings.TrimSpace(git(t, "rev-parse", "--short=8", *beside))
	release := program{commit, *released, git(t, "show", commit+":"+recipesPage)}
	path, err := exec.LookPath(nginx)
	if err != nil {
		t.Logf("nginx is left out; `make peers` installs it: %v", err)
	}
	if release.path == "" {
		release.path, err = testkit.BuildJumpingRelease(commit)
		must(t, err)
	}
	return slices.DeleteFunc([]program{build, release, {name: nginx, path: path}}, func(p program) bool { return p.path == "" })
}

// idle lets a cache do what it does unasked. The shorter time still covers one sweep of the disk.
func idle() {
	if *quick {
		<-time.After(15 * time.Second)
	} else {
		<-time.After(time.Minute)
	}
}

func git(t *testing.T, args ...string) string {
	out, err := exec.Command("git", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("git %s (a shallow clone needs git fetch --unshallow): %v\n%s", args, err, out)
	}
	return string(out)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
