package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sassoftware/go-rpmutils"
)

// installed has the files that users and other programs rely on, with their modes.
var installed = map[string]string{
	"/usr/bin/edgecache":                                  "-rwxr-xr-x",
	"/etc/edgecache/edgecache.yaml":                       "-rw-r-----",
	"/etc/edgecache/services.yaml":                        "-rw-r--r--",
	"/usr/lib/systemd/system/edgecache.service":           "-rw-r--r--",
	"/usr/lib/sysusers.d/edgecache.conf":                  "-rw-r--r--",
	"/usr/share/man/man1/edgecache.1.gz":                  "-rw-r--r--",
	"/usr/share/man/man1/edgecache-serve.1.gz":            "-rw-r--r--",
	"/usr/share/bash-completion/completions/edgecache":    "-rw-r--r--",
	"/usr/share/zsh/site-functions/_edgecache":            "-rw-r--r--",
	"/usr/share/fish/vendor_completions.d/edgecache.fish": "-rw-r--r--",
	"/usr/share/edgecache/plugins/postgres.wasm":          "-rw-r--r--",
	"/usr/share/edgecache/edgecache.schema.json":          "-rw-r--r--",
	"/usr/share/doc/edgecache/copyright":                  "-rw-r--r--",
	"/usr/share/doc/edgecache/THIRD-PARTY-NOTICES":        "-rw-r--r--",
}

func TestTheDebianPackage(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("dpkg-deb is not here")
	}
	path := releaseFile(t, "edgecache_1.2.3_amd64.deb")
	if version := run(t, "dpkg-deb", "--field", path, "Version"); version != "1.2.3\n" {
		t.Errorf("version %q", version)
	}
	modes := map[string]string{}
	for line := range strings.Lines(run(t, "dpkg-deb", "--contents", path)) {
		columns := strings.Fields(line)
		if columns[1] != "root/root" {
			t.Errorf("wrong owner: %s", line)
		}
		modes[strings.TrimPrefix(columns[5], ".")] = columns[0]
	}
	checkModes(t, modes)

	dir := t.TempDir()
	run(t, "dpkg-deb", "--control", path, dir)
	conffiles, err := os.ReadFile(filepath.Join(dir, "conffiles"))
	if got := strings.Fields(string(conffiles)); err != nil || !slices.Equal(got, []string{"/etc/edgecache/edgecache.yaml", "/etc/edgecache/services.yaml"}) {
		t.Errorf("conffiles %q, %v", got, err)
	}
	for _, script := range []string{"postinst", "prerm", "postrm"} {
		run(t, "sh", "-n", filepath.Join(dir, script))
	}
}

func TestTheRPM(t *testing.T) {
	f, err := os.Open(releaseFile(t, "edgecache-1.2.3-1.x86_64.rpm"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	header, err := rpmutils.ReadHeader(f)
	if err != nil {
		t.Fatal(err)
	}
	text := func(tag int) string {
		t.Helper()
		text, err := header.GetString(tag)
		if err != nil {
			t.Errorf("tag %d: %v", tag, err)
		}
		return text
	}
	if name := text(rpmutils.NAME) + " " + text(rpmutils.VERSION) + " " + text(rpmutils.ARCH); name != "edgecache 1.2.3 x86_64" {
		t.Errorf("it is %s", name)
	}
	files, err := header.GetFiles()
	if err != nil {
		t.Fatal(err)
	}
	modes := map[string]string{}
	for _, f := range files {
		if f.UserName() != "root" || f.GroupName() != "root" {
			t.Errorf("%s belongs to %s:%s", f.Name(), f.UserName(), f.GroupName())
		}
		modes[f.Name()] = os.FileMode(f.Mode() & 0o777).String()
		if kept := f.Flags()&rpmutils.RPMFILE_NOREPLACE != 0; kept != strings.HasPrefix(f.Name(), "/etc/") {
			t.Errorf("%s is kept as the administrator has changed it: %v", f.Name(), kept)
		}
	}
	checkModes(t, modes)
	for _, tag := range []int{rpmutils.POSTIN, rpmutils.PREUN, rpmutils.POSTUN} {
		script := text(tag)
		run(t, "sh", "-n", "-c", script)
		if !strings.Contains(script, "systemctl") {
			t.Errorf("a script does nothing about the service: %q", script)
		}
	}
}

func checkModes(t *testing.T, modes map[string]string) {
	t.Helper()
	for name, want := range installed {
		if modes[name] != want {
			t.Errorf("%s has the mode %q, want %q", name, modes[name], want)
		}
	}
}

func TestTheServiceMayDoLittle(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not here")
	}
	// The exit code tells of an exposure above the threshold, in tenths.
	verdict := run(t, "systemd-analyze", "security", "--offline=true", "--threshold=20", "--no-pager", "files/edgecache.service")
	if !regexp.MustCompile(`exposure level for edgecache.service: [01]\.\d`).MatchString(verdict) {
		t.Error(verdict)
	}
}

func TestTheServiceMayListenOnThePortsOfASite(t *testing.T) {
	unit, err := os.ReadFile("files/edgecache.service")
	if err != nil {
		t.Fatal(err)
	}
	// In a namespace of its own, the capability does not count for the ports of the machine.
	got := regexp.MustCompile(`(?m)^(\w*Capabilit\w+|PrivateUsers|PrivateNetwork)=.*`).FindAllString(string(unit), -1)
	if want := "AmbientCapabilities=CAP_NET_BIND_SERVICE CapabilityBoundingSet=CAP_NET_BIND_SERVICE"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

// A minimal Debian has no /bin/kill, and systemctl reload then fails.
func TestTheServiceRunsOnlyWhatEachSystemHas(t *testing.T) {
	unit, err := os.ReadFile("files/edgecache.service")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile(`(?m)^Exec\w+=(\S+)`).FindAllStringSubmatch(string(unit), -1)
	if len(commands) < 2 {
		t.Fatalf("the unit has the commands %q, want at least two", commands)
	}
	for _, c := range commands {
		if c[1] != "/usr/bin/edgecache" && c[1] != "/bin/sh" {
			t.Errorf("the service needs %s, which may not be installed", c[1])
		}
	}
}

// Without /proc/meminfo, the node cannot keep its heap below the size of the memory.
func TestTheServiceSeesTheSizeOfTheMemory(t *testing.T) {
	unit, err := os.ReadFile("files/edgecache.service")
	if err != nil || regexp.MustCompile(`(?m)^ProcSubset=pid`).Match(unit) {
		t.Errorf("the unit hides /proc/meminfo, or cannot be read: %v", err)
	}
}
