package testkit

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// shownOfLog is how many bytes from the end of a log a failed test shows.
const shownOfLog = 3000

// A Process is a program that a test starts, kills and starts again. It is killed
// when the test ends, and a test that fails shows the end of its output. It has no
// goroutine, so a test that looks for leaks may restart it.
type Process struct {
	// Program, Args and Env may be changed before each start. Env has none of the user's
	// variables but PATH, because they could lead the program to other servers. If it is
	// nil, the program gets all of them.
	Program   string
	Args, Env []string
	// Dir is the program's working directory. At first, it is also its home, and lasts
	// until the test ends.
	Dir string
	// Detached lets the program outlive a test that panics. It is for packages in which
	// a test ends its thread, because Linux would kill all that the thread has ever started.
	Detached bool

	t   testing.TB
	log string    // the file with the output
	cmd *exec.Cmd // nil before the first start, and after Kill or Wait
}

// Start runs a program until the test ends.
func Start(t testing.TB, path string, args ...string) *Process {
	t.Helper()
	p := NewProcess(t, path, args...)
	p.Start()
	return p
}

// NewProcess returns a process that has not been started. Directories that the
// program writes to must be made before, so that they are removed after its end.
func NewProcess(t testing.TB, path string, args ...string) *Process {
	t.Helper()
	dir := t.TempDir()
	p := &Process{Program: path, Args: args, Env: []string{"HOME=" + dir, "PATH=" + os.Getenv("PATH")}, Dir: dir, t: t, log: filepath.Join(dir, "output.log")}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			text := p.Output()
			t.Logf("the output of %s ends with:\n%s", filepath.Base(p.Program), text[max(0, len(text)-shownOfLog):])
		}
	})
	return p
}

// Start starts the program for the first time, or again after Kill or Wait.
func (p *Process) Start() {
	p.t.Helper()
	if p.cmd != nil {
		p.t.Fatalf("%s is started twice: call Kill first", p.Program)
	}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(p.Program, p.Args...)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = p.Env, p.Dir, log, log
	if !p.Detached {
		endWithParent(cmd)
	}
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.cmd = cmd
}

// Await is [Eventually], but fails at once if the program ends.
func (p *Process) Await(what string, check func() error) {
	p.t.Helper()
	Eventually(p.t, what, func() error {
		if !p.Running() {
			p.t.Fatalf("%s: %s is not running", what, filepath.Base(p.Program))
		}
		return check()
	})
}

// AwaitOK waits until the program answers a URL with 200, and returns the header of that answer.
func (p *Process) AwaitOK(url string) (header http.Header) {
	p.t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: Patience}
	p.Await("GET "+url, func() error {
		res, err := client.Get(url)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if res.StatusCode != http.StatusOK {
			return errors.New(res.Status)
		}
		header = res.Header
		return nil
	})
	return header
}

// Running reports whether the program was started and has not ended.
func (p *Process) Running() bool { return p.cmd != nil && !hasEnded(p.Pid()) }

// Kill ends the program as a crash would, if it is running, and waits for its end.
func (p *Process) Kill() {
	if p.cmd != nil {
		_ = p.cmd.Process.Kill() // the program may have ended by itself
		_ = p.cmd.Wait()         // the error says that it was killed
		p.cmd = nil
	}
}

// Wait waits until the program ends, and returns its exit code, which is -1 after a fatal signal.
func (p *Process) Wait() (code int) {
	p.t.Helper()
	cmd := p.cmd
	if cmd == nil {
		p.t.Fatalf("waiting for %s, which is not started", filepath.Base(p.Program))
	}
	hangs := time.AfterFunc(Patience, func() { _ = cmd.Process.Kill() }) // the program may end just then
	_ = cmd.Wait()                                                       // the exit code tells enough
	if p.cmd = nil; !hangs.Stop() {
		p.t.Fatalf("%s has not ended within %v", filepath.Base(p.Program), Patience)
	}
	return cmd.ProcessState.ExitCode()
}

// Terminate ends the program with SIGTERM, as an operator does, and returns its exit code.
func (p *Process) Terminate() (code int) {
	p.t.Helper()
	p.Signal(syscall.SIGTERM)
	return p.Wait()
}

// Signal sends a signal to the program, which must be running.
func (p *Process) Signal(s os.Signal) {
	p.t.Helper()
	err := os.ErrProcessDone
	if p.Running() {
		err = p.cmd.Process.Signal(s)
	}
	if err != nil {
		p.t.Errorf("sending %q to %s: %v", s, filepath.Base(p.Program), err)
	}
}

// Pid returns the process id of the running program.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Counter returns a number that Linux keeps for the running program, such as VmHWM of the
// file status in /proc.
func (p *Process) Counter(file, field string) (n int) {
	p.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.Pid(), file))
	if err == nil {
		_, rest, _ := strings.Cut(string(text), "\n"+field+":")
		_, err = fmt.Sscan(rest, &n)
	}
	if err != nil {
		p.t.Fatalf("reading %s of %s: %v", field, filepath.Base(p.Program), err)
	}
	return n
}

// Output returns what the program has written in all its starts.
func (p *Process) Output() string {
	text, _ := os.ReadFile(p.log) // there is no file before the first start
	return string(text)
}
