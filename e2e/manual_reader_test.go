package e2e_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A reader follows a page of the manual, in a folder and a shell of its own.
type reader struct {
	t       *testing.T
	folder  string
	logs    string // a folder for the output of background commands
	typed   io.Writer
	printed *os.File
	lines   *bufio.Reader // reads printed
	leave   func()        // kills the shell, and everything that was started in it

	took  time.Duration // how long the last command ran
	tries int           // how often a command may run that the page tells to run later

	// Other tests may use the ports that are on the page. So ports maps each
	// port of the page to a free one, and pages maps it back.
	ports, pages map[string]string
	// A cluster from init has the default ports, at addresses such as 127.0.0.2. For such a
	// page, network is what stands for their "127.0.0.", and no other reader has the same.
	network string
	hasTLS  bool // the page makes a certificate for its node
}

// followPage does what a page says, and fails the test at the first step that
// does not work.
func followPage(t *testing.T, page, text string) {
	t.Helper()
	steps, err := stepsOf(text)
	if err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	// The pages keep the node's timeouts, which a stall of the machine lets expire. So
	// after a slow failure another reader begins at the top. That hides no wrong page,
	// because each reader has only nodes of its own.
	const mostReaders, slow = 3, time.Second
	for readers := 1; ; readers++ {
		r := newReader(t, steps)
		err := r.follow(steps)
		switch {
		case err == nil:
			return
		case r.took < slow || readers == mostReaders:
			t.Fatalf("%s, %v", page, err)
		}
		t.Logf("%s, %v\nThat took %v, so the machine may have stalled.", page, err, r.took)
	}
}

func newReader(t *testing.T, steps []step) *reader {
	r := &reader{t: t, folder: t.TempDir(), logs: t.TempDir(), hasTLS: types(steps, "openssl"), tries: int(longestWait / betweenTries)}
	r.choosePorts(steps)
	r.openShell(steps)
	return r
}

// follow takes the steps up to the first that does not work, and leaves the shell.
func (r *reader) follow(steps []step) error {
	defer r.leave()
	for _, s := range steps {
		if err := r.take(s); err != nil {
			return fmt.Errorf("line %d: %w", s.line, err)
		}
	}
	return nil
}

var (
	// onLoopback finds the ports of this machine in commands and files.
	onLoopback = regexp.MustCompile(`(?:127\.0\.0\.1|localhost|"):(\d{4,5})\b`)
	aPort      = regexp.MustCompile(`\b\d{4,5}\b`)
)

func (r *reader) choosePorts(steps []step) {
	used := []string{"7400", "7401"} // the default ports of a node
	if types(steps, "edgecache init") {
		if runtime.GOOS != "linux" {
			r.t.Skip("only Linux has all of 127.0.0.0/8 on its loopback")
		}
		unique, _ := strconv.Atoi(testkit.Ports(r.t, 1)[0]) // a port is a number
		used, r.network = nil, fmt.Sprintf("127.%d.%d.", unique/256, unique%256)
	}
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

// types reports whether a command of the steps begins with these words.
func types(steps []step, words string) bool {
	return slices.ContainsFunc(steps, func(s step) bool { return strings.HasPrefix(s.command, words+" ") })
}

var furtherAddress = regexp.MustCompile(`\b127\.0\.0\.([2-9])\b`)

// here returns a text of the page with the ports and addresses of this reader.
func (r *reader) here(text string) string {
	if r.network != "" {
		text = furtherAddress.ReplaceAllString(text, r.network+"$1")
	}
	return withPorts(text, r.ports)
}

// onPage undoes here.
func (r *reader) onPage(text string) string {
	if r.network != "" {
		text = strings.ReplaceAll(text, r.network, "127.0.0.")
	}
	return withPorts(text, r.pages)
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

func (r *reader) openShell(steps []step) {
	for _, tool := range []string{"bash", "curl", "python3", "openssl"} {
		if _, err := exec.LookPath(tool); err != nil && (tool == "bash" || types(steps, tool)) {
			testkit.Missing(r.t, "a reader of the manual needs "+tool)
		}
	}
	bin := r.t.TempDir()
	programs := map[string]string{"edgecache": shipped(r.t)}
	if types(steps, "consul") {
		programs["consul"] = testkit.Installed(r.t, "consul", "usr/bin/consul")
	}
	if types(steps, "redis-server") {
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
	testkit.WriteFile(r.t, filepath.Join(bin, ".curlrc"), "silent\nshow-error\n")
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
	shell.Env = r.environment(bin)
	typed, err := shell.StdinPipe()
	if err == nil {
		err = shell.Start()
	}
	if err := errors.Join(err, prints.Close(), alive.Close()); err != nil {
		r.t.Fatal(err)
	}
	r.typed, r.printed, r.lines = typed, printed, bufio.NewReader(printed)
	r.leave = func() {
		err := syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait() // the error only says that it was killed
		_, stays := io.Copy(io.Discard, gone)
		if err := errors.Join(err, stays, gone.Close(), printed.Close()); err != nil {
			r.t.Error(err)
		}
	}
}

// environment returns the variables of a shell that finds its programs in bin.
func (r *reader) environment(bin string) []string {
	// pip must ask no index but that of the page, and a proxy cannot reach this machine's loopback.
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PIP_") })
	env = append(env, "PIP_CONFIG_FILE="+os.DevNull, "PIP_DISABLE_PIP_VERSION_CHECK=1", "no_proxy=127.0.0.0/8,"+os.Getenv("no_proxy"),
		"PATH="+bin+string(filepath.ListSeparator)+os.Getenv("PATH"), "CURL_HOME="+bin, "EDGECACHE_HTTP_DRAIN=0s")
	if r.network != "" {
		return env
	}
	return append(env, "EDGECACHE_HTTP_LISTEN=127.0.0.1:"+r.ports["7400"],
		"EDGECACHE_ADMIN_LISTEN=127.0.0.1:"+r.ports["7401"], "EDGECACHE_ADDR=http://127.0.0.1:"+r.ports["7401"])
}

// take does one step of the page.
func (r *reader) take(s step) error {
	switch {
	case s.command == "":
		return r.write(s)
	case strings.HasSuffix(s.command, " &"):
		return r.start(s)
	case later.MatchString(s.command):
		return r.repeat(s)
	}
	return r.try(s)
}

func (r *reader) try(s step) error { return r.compare(s, r.run(r.here(s.command)), false) }

// later matches the comments by which a page tells its reader to wait before a command.
var later = regexp.MustCompile(`\s# (a moment|a few seconds) later$`)

const (
	// longestWait is half of the default TTL, so that a page fails if only the end
	// of a TTL makes it true.
	longestWait  = 15 * time.Second
	betweenTries = 250 * time.Millisecond
)

// repeat runs a command until it prints what the page shows. It counts tries and
// not time, so a stall of the machine costs one try, however long it lasts.
func (r *reader) repeat(s step) error {
	tick := time.NewTicker(betweenTries)
	defer tick.Stop()
	for tries := 1; ; tries++ {
		err := r.try(s)
		if err == nil || tries == r.tries {
			return err
		}
		if err := r.awaitDisk(); err != nil {
			return err
		}
		<-tick.C
	}
}

// awaitDisk stalls while the disk does, which the nodes then wait for too.
func (r *reader) awaitDisk() error {
	f, err := os.Create(filepath.Join(r.logs, "synced"))
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// start runs a command in the background, and waits until its program is up and
// has printed what the page shows.
func (r *reader) start(s step) error {
	log := filepath.Join(r.logs, fmt.Sprint(s.line))
	r.run(r.here(strings.TrimSuffix(s.command, " &")) + " >" + log + " 2>&1 &")
	end := time.Now().Add(5 * deadline) // a node compiles its plugins before it serves
	for {
		late, exited := time.Now().After(end), r.run("kill -0 $!") != ""
		text, err := os.ReadFile(log)
		if err = errors.Join(err, r.isUp(s.command, string(text)), r.compare(s, string(text), true)); err == nil {
			return nil
		}
		if late || exited {
			return fmt.Errorf("the program does not come up, and has printed %q: %w", text, err)
		}
		<-time.After(50 * time.Millisecond)
	}
}

var adminPort = regexp.MustCompile(`admin\.listen=\S*:(\d+)`)

// isReady returns nil if the node of a command is ready. With TLS or in a cluster, it is enough
// that the node listens: the first member is not ready before the page has started the others.
func (r *reader) isReady(command, log string) error {
	if r.network != "" || r.hasTLS {
		if !strings.Contains(log, "msg=serving ") {
			return errors.New("the node does not listen")
		}
		return nil
	}
	port := "7401"
	if set := adminPort.FindStringSubmatch(command); set != nil {
		port = set[1]
	}
	a, err := try(http.MethodGet, "http://127.0.0.1:"+r.ports[port]+"/readyz", "")
	if err == nil && a.status != http.StatusOK {
		err = fmt.Errorf("the node is not ready: %s", a.body)
	}
	return err
}

// isUp returns nil if the node of a command is ready, or if another program
// listens on the ports that its command names.
func (r *reader) isUp(command, log string) error {
	if strings.HasPrefix(command, "edgecache serve") {
		return r.isReady(command, log)
	}
	for _, port := range aPort.FindAllString(command, -1) {
		if free, ok := r.ports[port]; ok {
			conn, err := net.Dial("tcp", "127.0.0.1:"+free)
			if err != nil {
				return err
			}
			_ = conn.Close() // it has carried nothing
		}
	}
	return nil
}

// waitsForCompiler matches the line that a command prints only on a slow machine.
var waitsForCompiler = regexp.MustCompile(`(?m)^waiting: .* is compiling the plugin .*\n?`)

func (r *reader) compare(s step, printed string, background bool) error {
	printed = waitsForCompiler.ReplaceAllString(printed, "")
	if host, err := os.Hostname(); err == nil { // on the page, the machine is called vm
		printed = regexp.MustCompile(`\b`+regexp.QuoteMeta(host)+`\b`).ReplaceAllString(printed, "vm")
	}
	if printed = r.onPage(printed); !isShown(s.prints, printed, background) {
		return fmt.Errorf("\n$ %s\nprints\n%s\nand the page shows\n%s", s.command, printed, s.prints)
	}
	return nil
}

// write writes the file of a step, in the way that the page says.
func (r *reader) write(s step) error {
	path, text := filepath.Join(r.folder, s.file), r.here(s.text)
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
	began := time.Now()
	if err := r.printed.SetReadDeadline(began.Add(4 * deadline)); err != nil {
		r.t.Fatal(err)
	}
	if _, err := fmt.Fprintf(r.typed, "{\n%s\n} </dev/null\nprintf %%s\\\\n '%s'\n", command, strings.TrimSpace(ended)); err != nil {
		r.t.Fatal(err)
	}
	for out := ""; ; {
		line, err := r.lines.ReadString('\n')
		line, last := strings.CutSuffix(line, ended)
		if out += line; last {
			r.took = time.Since(began)
			return out
		} else if err != nil {
			r.t.Fatalf("this does not end (in the page, ' &' has it run in the background): %v\n$ %s\n%s", err, command, out)
		}
	}
}

func TestAReaderTriesOnlyAsOftenAsThePageSays(t *testing.T) {
	t.Parallel()
	const count = "$ echo run >>runs; grep -c run runs"
	for name, tc := range map[string]struct{ block, runs, fault string }{
		"a command runs once":          {block: count + "\n2\n", runs: "run\n", fault: "prints\n1\n"},
		"so does one that only reads":  {block: "$ curl -V >/dev/null; " + count[2:] + "\n2\n", runs: "run\n", fault: "prints\n1\n"},
		"another comment is no wait":   {block: count + " # after the TTL\n2\n", runs: "run\n", fault: "prints\n1\n"},
		"a wait ends with the answer":  {block: count + " # a moment later\n2\n", runs: "run\nrun\n"},
		"a wait ends after its tries":  {block: count + " # a few seconds later\n4\n", runs: "run\nrun\nrun\n", fault: "prints\n3\n"},
		"a program that exits is dead": {block: "$ edgecache serve --config absent.yaml &\n" + count + "\n1\n", fault: "absent.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			steps := commandsOf(tc.block, 1)
			r := newReader(t, steps)
			r.tries = 3
			err := r.follow(steps)
			if (err == nil) != (tc.fault == "") || !strings.Contains(fmt.Sprint(err), tc.fault) {
				t.Errorf("got %v, want %q", err, tc.fault)
			}
			if runs, _ := os.ReadFile(filepath.Join(r.folder, "runs")); string(runs) != tc.runs { // there is no file without a run
				t.Errorf("the runs are %q, want %q", runs, tc.runs)
			}
		})
	}
}

func TestAfterAStallAnotherReaderBeginsAtTheTop(t *testing.T) {
	t.Parallel()
	stalled := t.TempDir()
	followPage(t, "a page", "```console\n$ mkdir once\n$ rmdir "+stalled+" 2>/dev/null && sleep 1 && echo timeout\n```\n")
}
