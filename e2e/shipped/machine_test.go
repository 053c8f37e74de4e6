//go:build linux

package shipped_test

import (
	"flag"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/testkit"
)

var dist = flag.String("dist", "", "test the release in this absolute `directory`, which needs root")

// released returns the path of the one file of the release that matches a pattern.
func released(t *testing.T, pattern string) string {
	t.Helper()
	if *dist == "" {
		t.Skip("`make shipped` runs this test")
	}
	found, _ := filepath.Glob(filepath.Join(*dist, pattern)) // the patterns are valid
	if len(found) != 1 {
		t.Fatalf("%s has %q; one file %s expected", *dist, found, pattern)
	}
	return found[0]
}

// A machine is where the reader of the manual types.
type machine struct {
	t       *testing.T
	dir     string   // the shell's working directory, as the test sees it
	shell   []string // the command that runs a script there
	network string   // the path of its network namespace
	address string   // its own, by which containers reach it too
}

// asReader lets root type what another user would.
const asReader = `sudo() { "$@"; }; id() { echo 1000; }; `

func (m *machine) try(script string) (string, error) {
	cmd := exec.Command(m.shell[0], append(slices.Clone(m.shell[1:]), "sh", "-ec", asReader+script)...)
	cmd.Dir, cmd.Env = m.dir, []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/nonexistent"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), err
}

func (m *machine) run(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err != nil {
		m.t.Fatal(err)
	}
	return out
}

// write makes a file that all users may read.
func (m *machine) write(name, text string) {
	m.t.Helper()
	path := filepath.Join(m.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

// inNetwork opens a socket in the machine's network.
func inNetwork[Socket any](m *machine, open func() (Socket, error)) (socket Socket, err error) {
	network, err := os.Open(m.network)
	if err != nil {
		return socket, err
	}
	defer network.Close()
	runtime.LockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return socket, err
	}
	defer own.Close()
	if err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET); err != nil {
		return socket, err
	}
	socket, err = open()
	// The thread must go on, since the processes that it has started would end with it.
	if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
		return socket, err
	}
	runtime.UnlockOSThread()
	return socket, err
}

func (m *machine) dial(address string) (net.Conn, error) {
	return inNetwork(m, func() (net.Conn, error) { return net.DialTimeout("tcp4", address, testkit.Patience) })
}

var codeBlock = regexp.MustCompile("(?ms)^```(?:sh|console|text)\n(.*?)^```")

// manualBlock returns the commands of the first block in the manual that has a text, on whichever page.
func manualBlock(t *testing.T, text string) (commands []string) {
	t.Helper()
	err := filepath.WalkDir("../../docs", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || commands != nil || filepath.Ext(path) != ".md" {
			return err
		}
		page, err := os.ReadFile(path)
		for _, block := range codeBlock.FindAllStringSubmatch(string(page), -1) {
			if commands == nil && strings.Contains(block[1], text) {
				commands = strings.Split(strings.TrimSpace(strings.ReplaceAll(block[1], "\\\n", "")), "\n")
			}
		}
		return err
	})
	if err != nil || commands == nil {
		t.Fatalf("no block of the manual has %q: %v", text, err)
	}
	return commands
}

// manual returns the command of the manual that has a text.
func manual(t *testing.T, text string) string {
	t.Helper()
	block := manualBlock(t, text)
	return strings.TrimPrefix(block[slices.IndexFunc(block, func(line string) bool { return strings.Contains(line, text) })], "$ ")
}
