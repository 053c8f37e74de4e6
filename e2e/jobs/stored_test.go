//go:build linux

package jobs_test

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

// fromStore is the verdict of a row that has passed in an earlier run.
const fromStore suite.Verdict = "stored"

// A storedScore has what the tables and the aims need of nginx or Varnish. The aims use only counts, which do not
// depend on the machine's speed.
type storedScore struct {
	Outages                                  map[stage][2]int // the reads, and how many were answered
	Calls, OutageCalls, Bodies, MiB, Seconds int
}

func packScore(s *score) storedScore {
	packed := storedScore{map[stage][2]int{}, s.calls, s.outageCalls, s.bodies, s.memory / 1024, int(s.untilCurrent.Round(time.Second).Seconds())}
	for at, got := range s.outages {
		packed.Outages[at] = [2]int{got.reads, got.answered}
	}
	return packed
}

func (p storedScore) unpack() *score {
	s := &score{outages: map[stage]tally{}, calls: p.Calls, outageCalls: p.OutageCalls, bodies: p.Bodies, memory: p.MiB * 1024,
		untilCurrent: time.Duration(p.Seconds) * time.Second, isCurrent: true}
	for at, got := range p.Outages {
		s.outages[at] = tally{reads: got[0], answered: got[1]}
	}
	return s
}

// loadPeers gives the rows of nginx and Varnish their stored scores. save stores those that have passed since.
func loadPeers(t testing.TB, rows []*row) (save func()) {
	store, digests := suite.OpenStore[storedScore](t, "stored.json"), peerDigests(t, rows)
	for r, digest := range digests {
		if s, found := store.Get(r.Name, digest); found && !*afresh {
			r.score, r.Verdict = s.unpack(), fromStore
			close(r.tried)
		}
	}
	return func() {
		for r, digest := range digests {
			if r.Verdict == suite.Passed || r.Verdict == suite.Unsteady {
				store.Put(r.Name, digest, packScore(r.score))
			}
		}
		store.Save(t, isWholeRun())
	}
}

// peerDigests covers the peer's program, the job's code, and the versions of clients and servers, most of which the installers pin.
func peerDigests(t testing.TB, rows []*row) map[*row]string {
	code := suite.ReadCode(t, os.DirFS("."))
	paths := []string{"e2e/jobs/testdata", "scripts/install", "internal/testkit/nginx", "internal/testkit/relay"}
	files := map[bool]string{true: suite.DigestFiles(t, paths...), false: suite.DigestFiles(t, append(paths, ":!e2e/jobs/testdata/site")...)} // by whether it is a site's job
	digests, versions := map[*row]string{}, map[string]string{}
	for _, r := range rows {
		if r.peer != nil {
			continue
		}
		parts := []string{files[r.job.profile == "site"], code.Digest(t, r.job.madeBy, r.shape.name+"Shape", "newTrial", "packScore"), fmt.Sprint(jump(week))}
		for _, c := range slices.Concat(r.job.clients, r.job.late, []client{{program: r.shape.name}, {program: "git"}, {program: "curl"}}) {
			if _, known := versions[c.program]; !known {
				versions[c.program] = versionOfProgram(t, c.program)
			}
			parts = append(parts, versions[c.program])
		}
		digests[r] = suite.Digest(parts...)
	}
	return digests
}

func versionOfProgram(t testing.TB, name string) string {
	argument := "--version"
	switch {
	case strings.Contains(name, "/"): // its installer has the version
		return ""
	case name == "nginx":
		return suite.DigestProgram(t, testkit.Installed(t, name, "usr/sbin/nginx"))
	case name == "varnish":
		return suite.DigestProgram(t, testkit.Installed(t, name, "usr/sbin/varnishd"))
	case name == "go":
		argument = "version"
	}
	out, _ := exec.Command(name, argument).Output() // the row of a missing client says so itself
	first, _, _ := strings.Cut(string(out), "\n")   // Maven goes on to describe the machine
	return first
}

func TestAStoredScoreHasTheSameCells(t *testing.T) {
	s := &score{outages: map[stage]tally{refused: {9, 8, 7}, killed: {9, 6, 5}}, calls: 4, outageCalls: 3, bodies: 2, memory: 11_000,
		untilCurrent: 1800 * time.Millisecond, isCurrent: true}
	if got := packScore(s).unpack().cells(); !slices.Equal(got, s.cells()) {
		t.Errorf("got %q, want %q", got, s.cells())
	}
}

func TestTheDigestOfAJobCoversNoOtherJob(t *testing.T) {
	code := suite.ReadCode(t, os.DirFS("."))
	digest := func(jobs ...string) string {
		return code.Digest(t, append(jobs, "nginxShape", "varnishShape", "newTrial")...)
	}
	git := digest("gitJobs")
	for _, j := range allJobs(new(gitea)) {
		if covered := digest("gitJobs", j.madeBy) == git; covered != (j.name == "git") {
			t.Errorf("the digest of git covers %s: %t", j.name, covered)
		}
	}
}
