//go:build linux

package jobs_test

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// turnCycle is the number of commits within which each row has its turn.
const turnCycle = 4

// inTurn leaves out the shapes that other commits run. Members and leaves alternate, except for sites and git,
// which have found faults in both. The disk of the last release is always read, and an earlier one once in a cycle.
func inTurn(j job, all []shape, turn int) []shape {
	var resting []string
	if j.onlyShape == "" && j.profile != "site" && j.profile != "git" {
		resting = append(resting, []string{"member", "leaf"}[turn%2])
	}
	for i, commit := range formerReleases[1:] {
		if (turn+i)%turnCycle != 0 {
			resting = append(resting, diskShapeName(commit))
		}
	}
	return slices.DeleteFunc(all, func(s shape) bool { return slices.Contains(resting, s.name) })
}

// countCommits gives each commit the next turn, and the same one in each run.
func countCommits(t testing.TB) int {
	out, err := exec.Command("git", "rev-list", "--count", "HEAD").Output()
	must(t, err)
	n, err := strconv.Atoi(strings.TrimSpace(string(out)))
	must(t, err)
	return n
}

func TestEachRowHasItsTurn(t *testing.T) {
	p, runs := program{commands: "any"}, map[string]int{}
	for _, j := range allJobs(new(gitea)) {
		for turn := range turnCycle {
			for _, s := range inTurn(j, shapes(j, p), turn) {
				runs[j.name+"/"+s.name]++
			}
		}
		for _, s := range shapes(j, p) {
			if runs[j.name+"/"+s.name] == 0 {
				t.Errorf("%s/%s never runs", j.name, s.name)
			}
		}
	}
	for name, want := range map[string]int{"npm/node": 4, "npm/leaf": 2, "git/leaf": 4, "site-django/member": 4, "gitea-pip/member": 4,
		"npm/" + diskShapeName(formerReleases[0]): 4, "npm/disk-0.4": 1} {
		if runs[name] != want {
			t.Errorf("%s runs %d times in a cycle, want %d", name, runs[name], want)
		}
	}
}
