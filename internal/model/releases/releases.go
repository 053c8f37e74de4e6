// Package releases knows the numbers of edgecache's releases. Versions are for people only:
// nodes agree on what they can do by the versions of their protocols.
package releases

import (
	_ "embed"
	"regexp"
	"runtime/debug"
	"strings"
)

// development is the version of a build that is no release. It is a file, because
// scripts/dist is another module and reads it too.
//
//go:embed development.txt
var development string

// numbers has the releases whose programs report their commit, because they have no tag.
var numbers = map[string]string{
	"918ffa7b4574e94fc39a72204c8df2fabc0893ac": "0.1",
	"08b824973d3a52b9ba659efa114991d538a5703b": "0.2",
	"019b8db889d11336a1293bdeced7122d3f3586f3": "0.3",
	"4cdbddcb7b4add122d6d567db098ebc8fa44603d": "0.4",
	"42eff92a0ed343c1360c925286c8f5872243b307": "0.5",
	"d343d4fead3f9bc0d5d3f7521da66fc3772f53c5": "0.6",
	"e2d6a81ce1758b522f9272e6c0e85e9eddb745e1": "0.7",
	"ae658a94f4da3e3c171c8dd4f771390b3a4838ce": "0.8",
	"11b3e1b5960ad2b266ae48ea0acb733a96caff94": "0.9",
}

var (
	// reportedCommit matches what such a program reports after `make`, `go build` and `go install`.
	// Since 0.5, the development version of that time comes first.
	reportedCommit = regexp.MustCompile(`^(?:devel-|v0\.0\.0-\d{14}-|([0-9.]+)-dev\+)?([0-9a-f]{7,40})$`)
	// pseudoVersion matches the end of the version that Go gives to a commit without a tag.
	pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)
)

// Number returns the number of the release that reports this version. It returns any other
// version as it is, also that of a release with changed files.
func Number(reported string) string {
	if found := reportedCommit.FindStringSubmatch(reported); found != nil {
		for commit, number := range numbers {
			if strings.HasPrefix(commit, found[2]) && (found[1] == "" || found[1] == number) {
				return number
			}
		}
	}
	return reported
}

// OfBuild returns the tag of a build, or else the development version, with the commit if
// that is known. info may be nil.
func OfBuild(info *debug.BuildInfo) string {
	version := strings.TrimSpace(development)
	if info == nil {
		return version
	}
	module, dirty := strings.CutSuffix(info.Main.Version, "+dirty")
	commit := ""
	if found := pseudoVersion.FindStringSubmatch(module); found != nil {
		commit = found[1]
	} else if strings.HasPrefix(module, "v") && !dirty {
		return module
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value
		case "vcs.modified":
			dirty = s.Value == "true"
		}
	}
	if commit == "" {
		return version
	}
	version += "+" + commit[:min(len(commit), 8)]
	if dirty {
		version += "-dirty"
	}
	return version
}
