package main

import (
	"os/exec"
	"strings"
	"testing"
	"time"
)

var noon = time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)

func TestVersionsOfPackagesAreInTheOrderOfTheirCommits(t *testing.T) {
	t.Parallel()
	versions := []struct{ described, want string }{
		{"0cf1b2a", "0.0.0~20261224120000.0cf1b2a"},
		{"0cf1b2a-dirty", "0.0.0~20261224120000.0cf1b2a+dirty"},
		{"v0.1.0", "0.1.0"},
		{"1.0-dev", "1.0.0~dev.20261224120000"},
		{"1.0-dev+0cf1b2a0", "1.0.0~dev.20261224120000.0cf1b2a0"},
		{"1.0-dev+0cf1b2a0-dirty", "1.0.0~dev.20261224120000.0cf1b2a0+dirty"},
		{"v1.0.0-rc.1", "1.0.0~rc.1"},
		{"v1.0.0-rc.1-3-g0cf1b2a", "1.0.0~rc.1+3.0cf1b2a"},
		{"v1.0.0-rc.2", "1.0.0~rc.2"},
		{"v1.0.0", "1.0.0"},
		{"v1.0.0-4-g0cf1b2a", "1.0.0+4.0cf1b2a"},
		{"v1.0.0-10-g7cf1b2a-dirty", "1.0.0+10.7cf1b2a+dirty"},
		{"1.0.1", "1.0.1"},
	}
	_, noDpkg := exec.LookPath("dpkg")
	for i, v := range versions {
		got, err := packageVersion(v.described, noon)
		if err != nil || got != v.want {
			t.Errorf("packageVersion(%q) = %q, %v; want %q", v.described, got, err, v.want)
		}
		if i == 0 || noDpkg != nil {
			continue
		}
		if err := exec.Command("dpkg", "--compare-versions", versions[i-1].want, "lt", v.want).Run(); err != nil {
			t.Errorf("dpkg does not take %s for older than %s", versions[i-1].want, v.want)
		}
	}
	for _, wrong := range []string{"devel", "", "v1.2", "v1.2.3 4", "v1.2.3/4"} {
		if got, err := packageVersion(wrong, noon); err == nil {
			t.Errorf("packageVersion(%q) = %q, want an error", wrong, got)
		}
	}
}

func TestAReleaseWithoutAGivenVersionHasANumber(t *testing.T) {
	t.Parallel()
	r := &release{repository: "../.."}
	version, err := r.describe()
	if err != nil {
		t.Fatal(err)
	}
	if number, err := packageVersion(version, noon); err != nil || strings.HasPrefix(number, "0.0.0") {
		t.Errorf("%s is %s for packages: %v", version, number, err)
	}
}
