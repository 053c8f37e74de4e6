package e2e_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A firstDay is the directory of an operator who sets a cluster up with init.
type firstDay struct {
	t    *testing.T
	dir  string
	port int // the data port of each host
}

// run runs a command that must succeed, and returns its output.
func (d firstDay) run(args ...string) string {
	d.t.Helper()
	code, stdout, stderr := commandOf(d.t, program, args...)
	if code != 0 {
		d.t.Fatalf("%q = %d\n%s%s", args, code, stdout, stderr)
	}
	return stdout
}

func (d firstDay) init(args ...string) {
	d.t.Helper()
	d.run(append([]string{"init", "--dir", d.dir, "--port", strconv.Itoa(d.port)}, args...)...)
}

func (d firstDay) peerPort() string { return strconv.Itoa(d.port + 2) }

// refuses runs an init that must fail with a text.
func (d firstDay) refuses(text string, args ...string) {
	d.t.Helper()
	if code, _, stderr := commandOf(d.t, program, append([]string{"init", "--dir", d.dir}, args...)...); code != 1 || !strings.Contains(stderr, text) {
		d.t.Fatalf("init %q = %d, want %q:\n%s", args, code, text, stderr)
	}
}

// start copies a folder to another place, and starts its node from a third.
func (d firstDay) start(folder string, args ...string) *node {
	d.t.Helper()
	host := filepath.Join(d.t.TempDir(), "etc")
	if err := os.CopyFS(host, os.DirFS(filepath.Join(d.dir, folder))); err != nil {
		d.t.Fatal(err)
	}
	elsewhere := site{inside: []string{"env", "-C", d.t.TempDir()}}.wrap(d.t, program)
	return startAt(d.t, elsewhere, filepath.Join(host, "edgecache.yaml"), append(args, "--set", "http.drain=0s")...)
}

// awaits repeats a command until its output has a text so many times.
func (d firstDay) awaits(times int, text string, args ...string) {
	d.t.Helper()
	testkit.Eventually(d.t, fmt.Sprintf("%q says %q %d times", args, text, times), func() error {
		if _, stdout, stderr := commandOf(d.t, program, args...); strings.Count(stdout, text) != times {
			return errors.New(stdout + stderr)
		}
		return nil
	})
}

// fourPorts returns the first of four free ports in a row.
func fourPorts(t *testing.T) int {
	t.Helper()
	for {
		ports := testkit.Ports(t, 4)
		if first, _ := strconv.Atoi(ports[0]); ports[3] == strconv.Itoa(first+3) {
			return first
		}
	}
}

func TestASecureClusterTakesThreeSteps(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has all of 127.0.0.0/8 on its loopback")
	}
	d := firstDay{t, filepath.Join(t.TempDir(), "cluster"), fourPorts(t)}
	d.init("127.0.0.2", "127.0.0.3", "127.0.0.4")
	d.refuses("no member says which tokens", "127.0.0.5")
	first, second := d.start("127.0.0.2"), d.start("127.0.0.3")
	config := "--config=" + filepath.Join(d.dir, "127.0.0.2", "edgecache.yaml")
	d.awaits(1, "is not a member yet", "members", config)
	third := d.start("127.0.0.4")
	d.awaits(3, `"synced": true`, "members", config, "-o", "json")
	d.awaits(1, "3 of 3 members", "invalidate", "web", "--wait", "all", config)
	d.awaits(1, "1 instance", "get", "web", config)

	// The day after, a token is added and one revoked, and there is a new certificate, key and member.
	token := filepath.Join(t.TempDir(), "ci.token")
	said := d.run("token", "new", "ci", "--scope", "invalidate", "--save", token, config)
	renewed := strings.Fields(strings.Split(d.run("init", "--dir", d.dir, "--renew", "127.0.0.2"), "\n")[1])[0]
	testkit.CopyFile(t, renewed, filepath.Join(filepath.Dir(first.config), "node.pem"))
	for _, n := range []*node{first, second, third} {
		text, err := os.ReadFile(n.config)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, n.config, strings.NewReplacer("\n\ncli:", said[strings.LastIndex(said, "\n\n"):]+"\ncli:", `- {name: "client"`, "#").Replace(string(text)))
		if d.run("reload", "--config", n.config); n == first {
			d.refuses("accept different tokens", "127.0.0.5")
		}
	}
	key := testkit.Files(t, "new.key", "the-key-of-the-day-after")
	d.run("keyring", "install", key, config)
	d.run("keyring", "use", key, "--config", first.config)
	d.refuses("copy the key in use", "127.0.0.5")
	d.run("keyring", "use", key, config) // beside the folders
	d.init("127.0.0.5")
	added := filepath.Join(d.dir, "127.0.0.5", "edgecache.yaml")
	if text, err := os.ReadFile(added); err != nil || strings.Contains(string(text), `"client"`) {
		t.Errorf("the new member accepts a revoked token, or %v:\n%s", err, text)
	}
	d.start("127.0.0.5")
	d.awaits(4, `"synced": true`, "members", config, "-o", "json")
	d.awaits(1, "4 of 4 members", "invalidate", "web", "--wait", "all", "--token-file", token, "--config", added)
	if out := d.run("members", config); strings.Contains(out, "PROBLEM") {
		t.Errorf("members:\n%s", out)
	}

	d.run("token", "rotate", "leaf", config)
	d.init("--role", "parent", "127.0.0.6")
	d.run("token", "rotate", "leaf", "--finish", config)
	if text, err := os.ReadFile(filepath.Join(d.dir, "127.0.0.6", "edgecache.yaml")); err != nil || !strings.Contains(string(text), "127.0.0.5:") {
		t.Errorf("the parent does not dial the new member, or %v:\n%s", err, text)
	}
	d.init("--role", "leaf", "shops", "--parent", "127.0.0.6:"+d.peerPort())
	d.start("127.0.0.6")
	d.start("shops")
	d.awaits(1, `"connected": true`, "status", "-o", "json", "--config", filepath.Join(d.dir, "shops", "edgecache.yaml"))
}
