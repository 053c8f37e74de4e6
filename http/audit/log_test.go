package audit_test

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func options(path string) audit.Options {
	o := audit.Defaults()
	o.Path, o.Node = path, "edge-1"
	return o
}

// open returns a log that is open. The test must close it.
func open(o audit.Options) *audit.Log {
	l := audit.New(o)
	l.Open()
	return l
}

func mustClose(t *testing.T, l *audit.Log) {
	t.Helper()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// read returns the entries of all files, of which the newest has this path. The
// chain must be whole. cut is how many lines were cut off.
func read(t *testing.T, path string) (entries []*audit.Entry, cut int) {
	t.Helper()
	full, err := filepath.Glob(path + ".*") // sorted
	if err != nil {
		t.Fatal(err)
	}
	var c audit.Checker
	for _, file := range append(full, path) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range bytes.Split(bytes.TrimSuffix(text, []byte("\n")), []byte("\n")) {
			e, err := c.Next(line)
			if err != nil {
				t.Errorf("%s:%d: %v", file, i+1, err)
			}
			if e == nil {
				cut++
				continue
			}
			entries = append(entries, e)
		}
	}
	return entries, cut
}

func TestTheChainGoesOnAfterARestart(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "new", "audit.jsonl")
	for i, damage := range []func([]byte) []byte{
		func(text []byte) []byte { return text },
		func(text []byte) []byte { return text[:len(text)-1] },             // only the line break is missing
		func(text []byte) []byte { return text[:len(text)-20] },            // the last line was cut off
		func(text []byte) []byte { return append(text, 0, 0, 0) },          // the file grew, but its content did not reach the disk
		func(text []byte) []byte { return append(text, "{\"n\":99\n"...) }, // cut off, and then ended by a node that wrote nothing else
	} {
		l := open(options(path))
		l.Add(audit.Entry{What: "invalidate", Who: fmt.Sprint("token-", i)})
		mustClose(t, l)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, damage(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	l := open(options(path))
	l.Add(audit.Entry{What: "stop"})
	mustClose(t, l)
	entries, cut := read(t, path)
	var who []string
	for _, e := range entries {
		who = append(who, e.Who)
	}
	if got, want := strings.Join(who, " "), "token-0 token-1 token-3 token-4 "; got != want || cut != 3 {
		t.Errorf("the log has the lines of %q, and %d were cut off; want %q and 3", got, cut, want)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v; want mode 0600", info.Mode(), err)
	}
}

func TestFullFilesAreRenamedAndTheOldestDeleted(t *testing.T) {
	t.Parallel()
	o := options(filepath.Join(t.TempDir(), "audit.jsonl"))
	o.MaxSize, o.Keep = 64<<10, 2
	for range 2 { // a restart must not change anything
		l := open(o)
		for i := range 2000 {
			l.Add(audit.Entry{What: "invalidate", Detail: strings.Repeat("x", i%300)})
		}
		mustClose(t, l)
	}
	entries, _ := read(t, o.Path)
	full, err := filepath.Glob(o.Path + ".*")
	if err != nil || len(full) != 2 {
		t.Errorf("%q are kept, %v; want 2", full, err)
	}
	if last := entries[len(entries)-1].Number; last != 4000 || len(entries) == 4000 {
		t.Errorf("%d entries up to number %d; want fewer than all, up to 4000", len(entries), last)
	}
}

func TestAFileThatIsTakenAwayIsReplaced(t *testing.T) {
	t.Parallel()
	o := options(filepath.Join(t.TempDir(), "audit.jsonl"))
	l := open(o)
	l.Add(audit.Entry{What: "first"})
	testkit.Until(t, "the first line is written", func() bool { return l.Stats().Written == 1 })
	if err := os.Rename(o.Path, o.Path+".0"); err != nil {
		t.Fatal(err)
	}
	l.Add(audit.Entry{What: "second"})
	mustClose(t, l)
	if entries, _ := read(t, o.Path); len(entries) != 2 || entries[1].What != "second" {
		t.Errorf("%d entries, want both", len(entries))
	}
}

func TestWhatADiskThatHangsCannotTakeIsCounted(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Skip("no pipe can be made here: ", err)
	}
	l := open(options(path)) // its goroutine waits for a reader
	big := audit.Entry{What: "invalidate", Selectors: make([]audit.Selector, 1000)}
	for i := range big.Selectors {
		big.Selectors[i].Service = strings.Repeat("x", registry.MaxName)
	}
	const all = 40
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for range all / 4 {
				l.Add(big)
			}
		})
	}
	callers.Wait() // nobody waits for the disk
	lost := l.Stats().Lost
	if lost == 0 || lost == all {
		t.Errorf("%d of %d lines lost, want some", lost, all)
	}
	if told := strings.Join(l.Degraded(), ""); !strings.Contains(told, fmt.Sprintf("lost: %d", lost)) {
		t.Errorf("the status says %q", told)
	}
	pipe, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	lines, line := bufio.NewReader(pipe), ""
	for range all - int(lost) + 1 {
		if line, err = lines.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	if want := fmt.Sprintf(`"lost":%d`, lost); !strings.Contains(line, want) {
		t.Errorf("the last line is %.200s, want %s", line, want)
	}
	mustClose(t, l)
}

func TestLinesWaitForADiskThatFails(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "later")
	if err := os.WriteFile(dir, nil, 0o600); err != nil { // a file where the directory should be
		t.Fatal(err)
	}
	l := open(options(filepath.Join(dir, "audit.jsonl")))
	l.Add(audit.Entry{What: "first"})
	testkit.Until(t, "the status names the fault", func() bool { return strings.Contains(strings.Join(l.Degraded(), ""), "not a directory") })
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	testkit.Until(t, "the log is well", func() bool { return l.Degraded() == nil && l.Stats().Written == 1 })
	mustClose(t, l)
	if entries, _ := read(t, filepath.Join(dir, "audit.jsonl")); len(entries) != 1 {
		t.Errorf("%d entries, want the one from before", len(entries))
	}
}

func TestAnotherFileIsLeftAsItIs(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "edgecache.yaml")
	for text, want := range map[string]string{"node: {name: edge-1}\n": "another path expected", `{"n":1,"ti`: ""} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		l := open(options(path))
		l.Add(audit.Entry{What: "start"})
		err := l.Close()
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
		if now, err := os.ReadFile(path); err != nil || (string(now) == text) != (want != "") {
			t.Errorf("%q became %q, %v", text, now, err)
		}
	}
}

func TestCloseTellsWhatIsLost(t *testing.T) {
	t.Parallel()
	if info, err := os.Stat("/dev/full"); err != nil || info.Mode()&os.ModeDevice == 0 {
		t.Skip("this system has no device that is always full")
	}
	l := open(options("/dev/full"))
	l.Add(audit.Entry{What: "first"})
	if err := l.Close(); err == nil || !strings.Contains(err.Error(), "could not be written: 1: write /dev/full: no space left") {
		t.Errorf("close: %v", err)
	}
}
