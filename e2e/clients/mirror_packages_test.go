package clients_test

import (
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	allPackages   = flag.Bool("packages", false, "make each download on each shape of cluster and in each outage, and download edgecache's own modules")
	onlyDownloads = flag.String("downloads", "", "make only the downloads whose names match this `expression`")
)

const lastRelease = testkit.LastRelease

// chosen prepares the downloads whose names match usual, or with -packages those that match all.
func chosen(t *testing.T, usual, all string) []*download {
	testkit.Integration(t, "package managers")
	if !testkit.CanJump() {
		t.Skip("the clock that jumps is written for Linux on amd64 and arm64")
	}
	t.Parallel()
	if *allPackages {
		usual = all
	}
	wanted, only := regexp.MustCompile(usual), regexp.MustCompile(*onlyDownloads)
	list := slices.DeleteFunc(downloads(), func(d *download) bool {
		return !wanted.MatchString(d.name) || !only.MatchString(d.name) || !d.prepare(t)
	})
	if len(list) == 0 {
		t.Skip("none of the clients is chosen and installed")
	}
	return list
}

// In an outage, a silent server takes connections and never answers. A dead one refuses them.
const silent, dead = "silent", "dead"

// outages leaves silence to -packages, because clients wait in it, and some give up on a busy machine.
func outages() []string {
	if *allPackages {
		return []string{silent, dead}
	}
	return []string{dead}
}

func breakIndexes(list []*download, outage string) {
	for _, d := range list {
		if outage == dead {
			d.index.stop()
		} else {
			d.index.silent.Store(true)
		}
	}
}

// outlastsOutages needs a node that runs and is filled.
func (s *site) outlastsOutages() {
	for _, outage := range outages() {
		s.crashForAWeek()
		breakIndexes(s.list, outage)
		s.start()
		s.install(outage)
	}
}

func TestPackagesFromANodeThatHasCrashed(t *testing.T) {
	s := newSite(t, "edge", "", chosen(t, "(apt|npm|pip|go|elsewhere|helm)-large|^(maven-login|git|curl|apt-shared)$", ""))
	s.start()
	s.fill()
	s.outlastsOutages()
}

func TestPackagesWithEachClientsOwnLogin(t *testing.T) {
	s := newSite(t, "edge", "", chosen(t, "npm-login", "login"))
	s.separate = true
	s.start()
	s.fill()
	s.outlastsOutages()
}

func TestPackagesFromAMemberThatNeverServedThem(t *testing.T) {
	if !*allPackages {
		t.Skip("members wait only briefly for each other's copies, so it needs a quiet machine, and runs with -packages")
	}
	list := chosen(t, "", "")
	members, _ := newMembers(t, 3, list)
	startMembers(members)
	members[0].fill()
	for i, outage := range outages() {
		for _, m := range members {
			m.crashForAWeek()
		}
		breakIndexes(list, outage)
		startMembers(members)
		members[1+i].install(outage)
	}
}

func TestPackagesFromALeafThatIsCutOff(t *testing.T) {
	list := chosen(t, "helm-large|^curl$", "")
	members, parent := newMembers(t, 1, list)
	startMembers(members)
	leaf := newSite(t, "leaf", fmt.Sprintf("parent: {address: [%q], token_file: leaf.token}", parent), list)
	leaf.start()
	leaf.fill()
	members[0].Kill()
	silentParent := testkit.Listen(t, parent)
	defer silentParent.Close()
	for _, outage := range outages() {
		leaf.crashForAWeek()
		if breakIndexes(list, outage); outage == dead {
			silentParent.Close()
		}
		leaf.start()
		leaf.install(outage)
	}
}

func TestPackagesThatTheLastReleaseStored(t *testing.T) {
	if !*allPackages {
		t.Skip("it builds the last release, and runs with -packages")
	}
	list := chosen(t, "", "")
	upgrade(t, lastRelease, list, func(*download) bool { return false })
}

func TestPackagesThatRelease04Stored(t *testing.T) {
	if !*allPackages {
		t.Skip("it builds a release, and runs with -packages")
	}
	// That release shared no port, logged in to no realm, and did not store a hub's redirect.
	// Of an image, it stored only the URLs that the first client used. Its names have a hash of NuGet's and aria2's own headers.
	neverStored := regexp.MustCompile(`shared|realm|hub-config|nuget|after-(skopeo|containerd|aria2)`)
	list := slices.DeleteFunc(chosen(t, "", ""), func(d *download) bool { return neverStored.MatchString(d.name) })
	// The headers of these differ from those of the stored request, which needs forward.
	upgrade(t, testkit.Release04, list, func(d *download) bool {
		return d.name == "boto3" || d.recipe == "downloads" && d.filler != &d.tool
	})
}

// upgrade lets a release fill a disk, from which this build then serves: first with that
// release's recipes, and then with today's.
func upgrade(t *testing.T, commit string, list []*download, needsNewRecipe func(*download) bool) {
	release, err := testkit.BuildRelease(commit)
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, "edge", "", list)
	s.startWith(release, releasedRecipes(t, commit))
	s.fill()
	s.crash()
	breakIndexes(list, dead)
	s.startWith(binary, releasedRecipes(t, commit))
	s.each("old-recipes", func(d *download) *tool {
		if needsNewRecipe(d) {
			return nil
		}
		return &d.tool
	})
	s.crashForAWeek()
	s.start()
	s.install("new-recipes")
}

// The folder of downloads in Go's module cache has the layout of a proxy.
func TestEdgecachesOwnModulesThroughAMirror(t *testing.T) {
	if !*allPackages {
		t.Skip("it downloads hundreds of megabytes twice, and runs with -packages")
	}
	root := testkit.InRepository(t)
	cache, err := exec.Command("sh", "-ec", `cd "$0"; go mod download; go env GOMODCACHE`, root).Output()
	if err != nil {
		t.Fatal(err)
	}
	origin := testkit.NewServer(t, http.FileServer(http.Dir(filepath.Join(strings.TrimSpace(string(cache)), "cache", "download"))))
	m := startMirror(t, origin.URL, "")
	env := []string{"GOPROXY=" + m.url, "GOSUMDB=off", "GOTOOLCHAIN=local", "GOFLAGS=-modcacherw"}
	m.outlasts(origin.Close, func() string {
		out := client(t, nil, env, "sh", "-ec", `cp "$0/go.mod" "$0/go.sum" .; go mod download; go mod verify
			echo "$(find go/pkg/mod/cache -name '*.zip' | wc -l) modules, $(du -sm go/pkg/mod/cache | cut -f 1) MiB"`, root)
		t.Log(out)
		return out
	}, "all modules verified")
}
