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
)

var (
	enabled    = flag.Bool("jobs", false, "run the jobs, which takes minutes and needs root")
	quick      = flag.Bool("quick", false, "run only the selection of CI")
	onlyJobs   = flag.String("job", "", "run only the jobs whose names match this regular `expression`")
	onlyShapes = flag.String("shape", "", "run only nginx and the shapes whose names match this regular `expression`")
	matrix     = flag.Bool("matrix", false, "run the jobs that take turns at the three shapes in all of them")
	showCalls  = flag.Bool("calls", false, "log each request at the origin, with its headers")
	release    = flag.Bool("release", false, "test the last release, with its manual's commands, in place of this build")
	ready      = flag.String("program", "", "test the edgecache at this absolute `path`, whose clock then does not jump")
)

// withDisks reports whether the disks of former releases are read, which takes a build of each.
func withDisks() bool { return !*quick && !*release }

func allJobs(g *gitea) []job {
	return slices.Concat(imageJobs(), githubJobs(), djangoJobs(), prometheusJobs(), gitJobs(), mavenJobs(), nugetJobs(),
		modelJobs(), pipJobs(), npmJobs(), downloadJobs(), aptJobs(), goJobs(), cargoJobs(), helmJobs(), giteaJobs(g), siteJobs(), applicationJobs())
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
		if !withDisks() {
			break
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
	jobNames, shapeNames := regexp.MustCompile(*onlyJobs), regexp.MustCompile(*onlyShapes)
	p := findProgram(t, os.Getenv(tested))
	var rows []*row
	var forge gitea
	for _, j := range allJobs(&forge) {
		if !jobNames.MatchString(j.name) || *quick && !j.quick {
			continue
		}
		if j.writer != nil && forge.address == "" {
			forge.start(t)
		}
		peer := &row{job: j, shape: nginxShape, done: make(chan struct{})}
		rows = append(rows, peer)
		if j.varnish != "" && shapeNames.MatchString(varnishShape.name) {
			rows = append(rows, &row{job: j, shape: varnishShape, done: make(chan struct{})})
		}
		for _, s := range shapes(j, p) {
			if shapeNames.MatchString(s.name) {
				rows = append(rows, &row{job: j, shape: s, peer: peer, done: make(chan struct{})})
			}
		}
	}
	recipes := slices.DeleteFunc(recipeJobs(), func(j recipeJob) bool { return *quick || *release || !jobNames.MatchString(j.name) })
	if len(rows)+len(recipes) == 0 {
		t.Fatalf("no job matches %q; docs/reference/jobs.md has their names", *onlyJobs)
	}
	var running sync.WaitGroup
	light, heavy := make(chan struct{}, atOnce), make(chan struct{}, 2*runtime.NumCPU())
	for _, r := range rows {
		places := light
		if r.job.heavy {
			places = heavy
		}
		places <- struct{}{}
		awaitFreeProcessor()
		running.Go(func() {
			r.passed = t.Run(r.job.name+"/"+r.shape.name, r.test)
			close(r.done)
			<-places
		})
	}
	running.Wait()
	for _, j := range recipes {
		t.Run(j.name, func(t *testing.T) { j.play(t, p.path) })
	}
	fmt.Print("\n", table(rows), "\n")
}

// A row is one job on one cache.
type row struct {
	job    job
	shape  shape
	peer   *row          // the same job on nginx; nil in the rows of nginx and Varnish
	done   chan struct{} // is closed once the fields below are final
	score  *score        // nil: the job has not come to its end
	passed bool
}

func (r *row) test(t *testing.T) {
	trial := newTrial(t, r.job)
	r.shape.play(trial)
	r.score = &trial.score
	faults := r.score.faults()
	if r.peer != nil {
		<-r.peer.done
		faults = append(faults, r.score.shortfalls(r.peer.score, r.job.partial)...)
	}
	for _, fault := range faults {
		t.Error(fault)
	}
	if t.Failed() || r.peer == nil && !r.job.partial {
		for _, note := range trial.notes {
			t.Log(note)
		}
	}
	if t.Failed() && r.peer != nil && r.peer.score != nil {
		t.Logf("the origin's most frequent calls:\n%sand from nginx:\n%s", r.score.spentOn, r.peer.score.spentOn)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
