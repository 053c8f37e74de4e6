//go:build linux

package jobs_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

var (
	enabled    = flag.Bool("jobs", false, "run the jobs, which takes minutes and needs root")
	quick      = flag.Bool("quick", false, "run only a selection")
	onlyJobs   = flag.String("job", "", "run only the jobs whose names match this regular `expression`")
	onlyShapes = flag.String("shape", "", "run only nginx and the shapes whose names match this regular `expression`")
	matrix     = flag.Bool("matrix", false, "run each job in all its shapes and on all its disks, which otherwise take turns")
	afresh     = flag.Bool("afresh", false, "run the rows of nginx and Varnish even if they are stored")
	showCalls  = flag.Bool("calls", false, "log each request at the origin, with its headers")
	release    = flag.Bool("release", false, "test the last release, with its manual's commands, in place of this build")
	ready      = flag.String("program", "", "test the edgecache at this absolute `path`, whose clock then does not jump")
)

// withDisks reports whether the disks of former releases are read, which takes a build of each.
func withDisks() bool { return !*quick && !*release }

// isWholeRun reports whether all jobs test this build, so that the run can write the page.
func isWholeRun() bool { return withDisks() && *onlyJobs+*onlyShapes+*ready == "" }

func allJobs(g *gitea) (all []job) {
	add := func(madeBy string, jobs []job) {
		for _, j := range jobs {
			j.madeBy = madeBy
			all = append(all, j)
		}
	}
	add("imageJobs", imageJobs())
	add("githubJobs", githubJobs())
	add("djangoJobs", djangoJobs())
	add("prometheusJobs", prometheusJobs())
	add("gitJobs", gitJobs())
	add("mavenJobs", mavenJobs())
	add("nugetJobs", nugetJobs())
	add("modelJobs", modelJobs())
	add("pipJobs", pipJobs())
	add("npmJobs", npmJobs())
	add("downloadJobs", downloadJobs())
	add("aptJobs", aptJobs())
	add("goJobs", goJobs())
	add("cargoJobs", cargoJobs())
	add("helmJobs", helmJobs())
	add("giteaJobs", giteaJobs(g))
	add("siteJobs", siteJobs())
	add("applicationJobs", applicationJobs())
	add("turboJobs", turboJobs())
	add("svelteKitJobs", svelteKitJobs())
	return all
}

// tested is the environment variable that names the program for the tests inside the namespace.
const tested = "EDGECACHE_TEST_JOBS"

func TestMain(m *testing.M) {
	if flag.Parse(); !*enabled || os.Getenv(tested) != "" {
		os.Exit(m.Run())
	}
	if err := runIsolated(); err != nil {
		fmt.Fprintln(os.Stderr, "jobs:", err)
		os.Exit(1)
	}
}

// runIsolated builds the programs, which may need the network. It then runs the tests in a network
// namespace with only a loopback, where no client can reach another host, and no container engine
// can change the machine's network.
func runIsolated() error {
	dir, err := os.MkdirTemp("", "jobs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	for _, commit := range formerReleases {
		if !withDisks() || !regexp.MustCompile(*onlyShapes).MatchString(diskShapeName(commit)) {
			continue
		}
		if _, err := testkit.BuildRelease(commit); err != nil {
			return err
		}
	}
	path := *ready
	if *release {
		path, err = testkit.BuildJumpingRelease(testkit.LastRelease)
	} else if path == "" {
		path = filepath.Join(dir, "edgecache")
		err = testkit.BuildJumpingNode(path)
	}
	if err != nil {
		return err
	}
	cmd := exec.Command("unshare", append([]string{"--net", "sh", "-ec", `ip link set lo up; exec "$0" "$@"`}, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), tested+"="+path), os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the tests in their network namespace, which needs root, unshare and ip: %w", err)
	}
	return nil
}

// atOnce is how many caches are tested side by side at most. They mostly wait.
const atOnce = 40

func TestJobs(t *testing.T) {
	if !*enabled {
		t.Skip("`make jobs` runs this test")
	}
	p := findProgram(t, os.Getenv(tested))
	var forge gitea
	rows, jobNames := chosenRows(&forge, p, countCommits(t)), regexp.MustCompile(*onlyJobs)
	recipes := slices.DeleteFunc(recipeJobs(), func(j recipeJob) bool { return *quick || *release || !jobNames.MatchString(j.name) })
	if len(rows)+len(recipes) == 0 {
		t.Fatalf("no job matches %q; %s has their names", *onlyJobs, resultsPage)
	}
	if slices.ContainsFunc(rows, func(r *row) bool { return r.job.writer != nil }) {
		forge.start(t)
	}
	savePeers := loadPeers(t, rows)
	summary := suite.Repeat(t, suite.RepeatTime, tryRows(t, rows))
	for _, j := range recipes {
		t.Run(j.name, func(t *testing.T) { j.play(t, p.path) })
	}
	fmt.Print("\n", table(rows), "\n", summary)
	if !*quick && *ready == "" {
		savePeers()
	}
	if isWholeRun() {
		writePage(t, testkit.InRepository(t, resultsPage), rows)
	}
}

// chosenRows puts the row of nginx before those that are compared with it.
func chosenRows(forge *gitea, p program, turn int) (rows []*row) {
	jobNames, shapeNames := regexp.MustCompile(*onlyJobs), regexp.MustCompile(*onlyShapes)
	for i, j := range allJobs(forge) {
		if !jobNames.MatchString(j.name) || *quick && !j.quick {
			continue
		}
		peer := newRow(j, nginxShape, nil)
		rows = append(rows, peer)
		if j.varnish != "" && shapeNames.MatchString(varnishShape.name) {
			rows = append(rows, newRow(j, varnishShape, nil))
		}
		all := shapes(j, p)
		if isWholeRun() && !*matrix {
			all = inTurn(j, all, turn+i) // so each run has each shape and each release, in some jobs
		}
		for _, s := range all {
			if shapeNames.MatchString(s.name) {
				rows = append(rows, newRow(j, s, peer))
			}
		}
	}
	return rows
}

// tryRows runs the rows that are not stored side by side.
func tryRows(t *testing.T, rows []*row) (tried []*suite.Row) {
	var running sync.WaitGroup
	light, heavy := make(chan struct{}, atOnce), make(chan struct{}, 2*runtime.NumCPU())
	for _, r := range rows {
		if r.Verdict == fromStore {
			continue
		}
		tried = append(tried, &r.Row)
		places := light
		if r.job.heavy {
			places = heavy
		}
		places <- struct{}{}
		awaitFreeProcessor()
		running.Go(func() {
			r.Try(t)
			close(r.tried)
			<-places
		})
	}
	running.Wait()
	return tried
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
