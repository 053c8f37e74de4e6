package e2e_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A reader follows a page of the manual, in a folder and a shell of its own.
type reader struct {
	t       *testing.T
	page    string
	folder  string
	logs    string // a folder for the output of background commands
	typed   io.Writer
	printed *os.File
	lines   *bufio.Reader // reads printed

	// Other tests may use the ports that are on the page. So ports maps each
	// port of the page to a free one, and pages maps it back.
	ports, pages map[string]string
}

// followPage does what a page says, and fails the test at the first step that
// does not work.
func followPage(t *testing.T, page, text string) {
	t.Helper()
	steps, err := stepsOf(text)
	if err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	r := &reader{t: t, page: page, folder: t.TempDir(), logs: t.TempDir()}
	r.choosePorts(steps)
	r.openShell(steps)
	for _, s := range steps {
		if err := r.take(s); err != nil {
			t.Fatalf("%s, line %d: %v", page, s.line, err)
		}
	}
}

var (
	// onLoopback finds the ports of this machine in commands and files.
	onLoopback = regexp.MustCompile(`(?:127\.0\.0\.1|localhost|"):(\d{4,5})\b`)
	aPort      = regexp.MustCompile(`\b\d{4,5}\b`)
)

func (r *reader) choosePorts(steps []step) {
	used := []string{"7400", "7401"} // the default ports of a node
	for _, s := range steps {
		for _, found := range onLoopback.FindAllStringSubmatch(s.command+s.text, -1) {
			used = append(used, found[1])
		}
	}
	slices.Sort(used)
	used = slices.Compact(used)
	r.ports, r.pages = map[string]string{}, map[string]string{}
	for i, free := range testkit.Ports(r.t, len(used)) {
		r.ports[used[i]], r.pages[free] = free, used[i]
	}
}

// withPorts replaces each port in a text for which ports has another one.
func withPorts(text string, ports map[string]string) string {
	return aPort.ReplaceAllStringFunc(text, func(port string) string {
		if other, ok := ports[port]; ok {
			return other
		}
		return port
	})
}

// openShell starts the shell. When the test ends, the shell and everything that
// was started in it are killed.
func (r *reader) openShell(steps []step) {
	uses := func(program string) bool {
		return slices.ContainsFunc(steps, func(s step) bool { return strings.HasPrefix(s.command, program+" ") })
	}
	tools := []string{"bash", "curl"}
	if uses("python3") {
		tools = append(tools, "python3")
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			testkit.Missing(r.t, "a reader of the manual needs "+tool)
		}
	}
	bin := r.t.TempDir()
	programs := map[string]string{"edgecache": shipped(r.t)}
	if uses("consul") {
		programs["consul"] = testkit.Installed(r.t, "consul", "usr/bin/consul")
	}
	if uses("redis-server") {
		for _, name := range []string{"redis-server", "redis-cli"} {
			programs[name] = testkit.Installed(r.t, "redis-newest", "bin", name)
		}
	}
	for name, program := range programs {
		if err := os.Symlink(program, filepath.Join(bin, name)); err != nil {
			r.t.Fatal(err)
		}
	}
	// When curl writes to a pipe, it also shows its progress, which a reader
	// does not see on a terminal.
	writeFile(r.t, filepath.Join(bin, ".curlrc"), "silent\nshow-error\n")
	printed, prints, err := os.Pipe()
	if err != nil {
		r.t.Fatal(err)
	}
	// Each process inherits one end of this pipe. When all of them have ended,
	// reading from the other end returns.
	gone, alive, err := os.Pipe()
	if err != nil {
		r.t.Fatal(err)
	}
	shell := exec.Command("bash")
	shell.Dir, shell.Stdout, shell.Stderr, shell.ExtraFiles = r.folder, prints, prints, []*os.File{alive}
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	shell.Env = append(os.Environ(), "PATH="+bin+string(filepath.ListSeparator)+os.Getenv("PATH"), "CURL_HOME="+bin,
		"EDGECACHE_HTTP_LISTEN=127.0.0.1:"+r.ports["7400"],
		"EDGECACHE_ADMIN_LISTEN=127.0.0.1:"+r.ports["7401"], "EDGECACHE_ADDR=http://127.0.0.1:"+r.ports["7401"])
	typed, err := shell.StdinPipe()
	if err == nil {
		err = shell.Start()
	}
	if err := errors.Join(err, prints.Close(), alive.Close()); err != nil {
		r.t.Fatal(err)
	}
	r.typed, r.printed, r.lines = typed, printed, bufio.NewReader(printed)
	r.t.Cleanup(func() {
		err := syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait() // the error only says that it was killed
		_, stays := io.Copy(io.Discard, gone)
		if err := errors.Join(err, stays, gone.Close(), printed.Close()); err != nil {
			r.t.Error(err)
		}
	})
}

// take does one step of the page.
func (r *reader) take(s step) error {
	if s.command == "" {
		return r.write(s)
	}
	command := withPorts(s.command, r.ports)
	if command, ok := strings.CutSuffix(command, " &"); ok {
		log := filepath.Join(r.logs, fmt.Sprint(s.line))
		r.run(command + " >" + log + " 2>&1 &")
		// A node compiles its plugins before it serves.
		within(r.t, 5*deadline, fmt.Sprintf("%s, line %d", r.page, s.line), func() error {
			text, err := os.ReadFile(log)
			return errors.Join(err, r.compare(s, string(text), true))
		})
		return nil
	}
	if !onlyReads.MatchString(command) || changes.MatchString(command) {
		return r.compare(s, r.run(command), false)
	}
	// If the expected answer is not there yet, the command is repeated, as a
	// person would do. Some answers change only when a TTL ends.
	within(r.t, 3*deadline, fmt.Sprintf("%s, line %d", r.page, s.line), func() error { return r.compare(s, r.run(command), false) })
	return nil
}

var (
	onlyReads = regexp.MustCompile(`^(curl|consul catalog|edgecache (get|list|status|members))\b`)
	changes   = regexp.MustCompile(` (-X|-d|--data\S*|--json) `)
)

func (r *reader) compare(s step, printed string, background bool) error {
	if host, err := os.Hostname(); err == nil { // on the page, the machine is called vm
		printed = regexp.MustCompile(`\b`+regexp.QuoteMeta(host)+`\b`).ReplaceAllString(printed, "vm")
	}
	if printed = withPorts(printed, r.pages); !isShown(s.prints, printed, background) {
		return fmt.Errorf("\n$ %s\nprints\n%s\nand the page shows\n%s", s.command, printed, s.prints)
	}
	return nil
}

// write writes the file of a step, in the way that the page says.
func (r *reader) write(s step) error {
	path, text := filepath.Join(r.folder, s.file), withPorts(s.text, r.ports)
	before, err := os.ReadFile(path)
	switch {
	case s.verb == "save":
		err = nil
	case err != nil:
		return err
	case s.verb == "add":
		text = string(before) + text
	case s.verb == "change":
		text, err = patched(string(before), text)
	}
	return errors.Join(err, os.WriteFile(path, []byte(text), 0o600))
}

// patched applies a diff to a text. The hunks need no line numbers, but the
// lines that a hunk keeps or removes must occur exactly once in the text.
func patched(text, diff string) (string, error) {
	for hunk := range strings.SplitSeq(diff, "@@\n") {
		var before, after string
		for line := range strings.Lines(hunk) {
			if kept, ok := strings.CutPrefix(line, "+"); ok {
				after += kept
			} else if gone, ok := strings.CutPrefix(line, "-"); ok {
				before += gone
			} else { // in an empty line, the space at the beginning may be missing
				before += strings.TrimPrefix(line, " ")
				after += strings.TrimPrefix(line, " ")
			}
		}
		if n := strings.Count(text, before); n != 1 {
			return text, fmt.Errorf("the file has this %d times:\n%s", n, before)
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text, nil
}

// ended is what the shell prints after each command, so that run finds the end
// of the output.
const ended = "-- that was all --\n"

// run runs a command in the shell, and returns what it printed.
func (r *reader) run(command string) string {
	r.t.Helper()
	if err := r.printed.SetReadDeadline(time.Now().Add(4 * deadline)); err != nil {
		r.t.Fatal(err)
	}
	if _, err := fmt.Fprintf(r.typed, "{\n%s\n} </dev/null\nprintf %%s\\\\n '%s'\n", command, strings.TrimSpace(ended)); err != nil {
		r.t.Fatal(err)
	}
	for out := ""; ; {
		line, err := r.lines.ReadString('\n')
		line, last := strings.CutSuffix(line, ended)
		if out += line; last {
			return out
		} else if err != nil {
			r.t.Fatalf("%s: this does not end (in the page, ' &' has it run in the background): %v\n$ %s\n%s", r.page, err, command, out)
		}
	}
}
