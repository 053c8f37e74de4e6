//go:build linux

package scorecard_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

var (
	enabled   = flag.Bool("scorecard", false, "run the rows, which takes minutes")
	quick     = flag.Bool("quick", false, "run only this build, with shorter waits; without -rows, run a selection")
	only      = flag.String("rows", "", "run only the rows whose names match this regular expression")
	beside    = flag.String("beside", testkit.LastRelease, "the commit that this build is set beside")
	ready     = flag.String("program", "", "take this edgecache for this build, and build none")
	released  = flag.String("release", "", "take this edgecache for the commit of -beside, and build none")
	atOnce    = flag.Int("at-once", 16*runtime.NumCPU(), "how many rows may run together, counting each program; even idle nodes need the processor")
	writePage = flag.Bool("page", false, "with -rows, also write the tables into the manual, as a whole run does")
	afresh    = flag.Bool("afresh", false, "run the rows of nginx and the release even if they are stored")
)

// A row is one kind of user.
type row struct {
	name   string
	quick  bool // -quick runs it
	play   func(testing.TB, program) score
	budget budget
}

// A program is one of the caches that are compared.
type program struct {
	name, path string
	version    string // under which its rows are stored; "": they always run
}

// judgeAnswers must be deferred, so that the repeat of a row which ends early excuses no wrong answer.
func (p program) judgeAnswers(t testing.TB, wrong *[]string) {
	if p.name == thisBuild {
		suite.Wrong(t, *wrong...)
	} else if len(*wrong) > 0 {
		t.Log((*wrong)[0])
	}
}

const (
	thisBuild = "this build"
	nginx     = "nginx"
	notRun    = "not run"
)

// A table has the rows of one kind of source.
type table struct {
	head     string
	cells    func(score) []any
	rows     []row
	programs []program
	digest   string // of the code and the servers of its rows
}

// isWholeRun reports whether all rows test this build as the page describes it.
func isWholeRun() bool { return !*quick && *only+*ready == "" && *ageing == defaultAgeing }

func TestScorecard(t *testing.T) {
	if !*enabled {
		t.Skip("`make scorecard` runs this test")
	}
	registries := table{head: registryHead, cells: registryCells, rows: chosenRows(t, registryRows())}
	mirrors := table{head: mirrorHead, cells: mirrorCells, rows: chosenRows(t, mirrorRows())}
	clusters := table{rows: chosenRows(t, clusterRows())}
	writes := table{head: writesHead, cells: writesCells, rows: chosenRows(t, writesRows())}
	tables := slices.DeleteFunc([]*table{&registries, &mirrors}, func(tab *table) bool { return len(tab.rows) == 0 })
	if len(tables)+len(clusters.rows)+len(writes.rows) == 0 {
		t.Fatalf("no row matches %q; docs/reference/scorecard.md has their names", *only)
	}
	mirrors.programs = chosenPrograms(t)
	registries.programs = slices.DeleteFunc(slices.Clone(mirrors.programs), func(p program) bool { return p.name == nginx })
	clusters.programs, writes.programs = registries.programs, registries.programs

	code := suite.ReadCode(t, os.DirFS("."))
	digest := func(roots []string, files ...string) string {
		return suite.Digest(code.Digest(t, append(roots, "table")...), suite.DigestFiles(t, append(files, "internal/testkit/relay")...))
	}
	clusters.digest = digest([]string{"clusterRows"})
	writes.digest = digest([]string{"writesRows", "writesCells"})
	mirrors.digest = digest([]string{"mirrorRows", "mirrorCells"}, "internal/testkit/nginx")
	registries.digest = ageing.String() + digest([]string{"registryRows", "registryCells"},
		"registry/kubernetes/kubernetestest", "registry/nacos/nacostest", "scripts/install/consul", "scripts/install/etcd", "scripts/install/redis")

	release := ""
	if !*quick {
		release = registries.programs[1].name
	}
	all := results{release: release, store: suite.OpenStore[result](t, "stored.json")}
	all.playTables(t, *atOnce, tables...)
	// Clusters have several processes each, and would take the processor from the idle minutes of the other rows.
	counts, speeds := clusters, clusters
	counts.rows = slices.DeleteFunc(slices.Clone(clusters.rows), func(r row) bool { return measuresSpeed(r.name) })
	speeds.rows = slices.DeleteFunc(slices.Clone(clusters.rows), func(r row) bool { return !measuresSpeed(r.name) })
	all.playTables(t, *atOnce/4, &counts)
	all.playTables(t, 1, &speeds)
	all.playTables(t, 1, &writes) // they would keep the disk from the other rows
	summary := suite.Repeat(t, suite.RepeatTime, all.tried)
	if !*quick && *ageing == defaultAgeing {
		all.store.Save(t, isWholeRun() && registries.programs[1].version != "")
	}
	for _, tab := range tables {
		publishWide(t, all.format(*tab), release)
	}
	if len(writes.rows) > 0 {
		publish(t, all.format(writes), release)
	}
	if len(clusters.rows) > 0 {
		publish(t, all.formatClusters(clusters.programs), release)
	}
	if len(registries.rows) > 0 && !*quick {
		publish(t, all.formatAims(), release)
	}
	fmt.Printf("scorecard: %d rows have run, and %d are stored\n%s", len(all.tried), all.stored, summary)
}

func chosenRows(t testing.TB, all []row) []row {
	names, err := regexp.Compile(*only)
	must(t, err)
	forCI := *quick && *only == ""
	rows := slices.DeleteFunc(slices.Clone(all), func(r row) bool { return forCI && !r.quick || !names.MatchString(r.name) })
	if partial := len(rows) > 0 && len(rows) < len(all); *writePage && (partial || *quick) {
		t.Fatal("-page needs whole tables: leave out -quick, and -rows unless it is -rows=names, -rows=cluster or -rows=256")
	}
	return rows
}

func chosenPrograms(t testing.TB) []program {
	build := program{name: thisBuild, path: *ready}
	if build.path == "" {
		build.path = filepath.Join(t.TempDir(), "edgecache")
		must(t, testkit.BuildJumpingNode(build.path))
	}
	if *quick {
		return []program{build}
	}
	// Programs are kept by commit, so a name that moves, such as HEAD, is resolved first.
	commit := strings.TrimSpace(git(t, "rev-parse", "--short=8", *beside))
	release := program{name: releases.Number(commit), path: *released}
	if strings.HasPrefix(commit, testkit.LastRelease) && *released == "" {
		release.version = testkit.LastRelease
	}
	peer := program{name: nginx}
	path, err := testkit.Find(nginx)
	if err == nil {
		peer.path, peer.version = path, suite.DigestProgram(t, filepath.Join(path, "usr/sbin/nginx"))
	} else {
		t.Logf("nginx is left out; scripts/install/nginx installs it: %v", err)
	}
	if release.path == "" {
		release.path, err = testkit.BuildJumpingRelease(commit)
		must(t, err)
	}
	uncache(t, build.path)
	uncache(t, release.path)
	return slices.DeleteFunc([]program{build, release, peer}, func(p program) bool { return p.path == "" })
}

// uncache takes a program out of the page cache, as after a boot. Most of a small node's resident memory
// is the program's own pages, and Linux maps up to 16 MiB more of a file that has just been written.
func uncache(t testing.TB, program string) {
	file, err := os.Open(program)
	must(t, err)
	defer file.Close()
	must(t, file.Sync())
	must(t, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// idle lets a cache do what it does unasked. The shorter time still covers one sweep of the disk.
func idle() {
	if *quick {
		<-time.After(15 * time.Second)
	} else {
		<-time.After(time.Minute)
	}
}

func git(t testing.TB, args ...string) string {
	out, err := exec.Command("git", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("git %s (a shallow clone needs git fetch --unshallow): %v\n%s", args, err, out)
	}
	return string(out)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
