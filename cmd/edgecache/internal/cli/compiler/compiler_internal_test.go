package compiler

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestMain(m *testing.M) {
	ExitIfChild()
	goleak.VerifyTestMain(m)
}

// moduleOf returns a module with one function of type (i32) -> i32.
func moduleOf(body []byte) []byte {
	sized := func(b []byte) []byte { return append(binary.AppendUvarint(nil, uint64(len(b))), b...) }
	const head = "\x00asm\x01\x00\x00\x00" + "\x01\x06\x01\x60\x01\x7f\x01\x7f" + "\x03\x02\x01\x00" + "\x0a"
	return append([]byte(head), sized(append([]byte{1}, sized(body)...))...)
}

// branching returns a module whose function has some variables, of which each of its ifs changes
// one. It returns their sum, so the compiler must follow each through all basic blocks.
func branching(ifs, variables int) []byte {
	local := func(op byte, i int) []byte { return binary.AppendUvarint([]byte{op}, uint64(1+i%variables)) }
	body := append(binary.AppendUvarint([]byte{1}, uint64(variables)), 0x7f)
	for i := range ifs {
		body = append(body, slices.Concat([]byte{0x20, 0, 0x04, 0x40, 0x20, 0}, local(0x21, i), []byte{0x0b})...)
	}
	body = append(body, 0x41, 0)
	for i := range variables {
		body = append(append(body, local(0x20, i)...), 0x6a)
	}
	return moduleOf(append(body, 0x0b))
}

// bomb takes minutes and gigabytes.
func bomb() []byte { return branching(50_000, 990) }

// A cgroup has a limit of 1 GiB, and as many MiB to spare as the function says at each look.
type cgroup func() int

func (spare cgroup) Open(name string) (fs.File, error) {
	files := fstest.MapFS{"sys/fs/cgroup/memory.max": {Data: fmt.Append(nil, 1<<30)}}
	if name == "sys/fs/cgroup/memory.current" {
		files[name] = &fstest.MapFile{Data: fmt.Append(nil, 1<<30-spare()<<20)}
	}
	return files.Open(name)
}

func onLinux(t *testing.T) {
	t.Helper()
	testkit.WithoutRace(t) // its shadow memory counts against the limit
	if runtime.GOOS != "linux" {
		t.Skip("only Linux limits the child's memory and CPU time")
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
}

// The crate regex has a function of 1354 basic blocks and 543 variables.
func TestAFunctionAsLargeAsThatOfTheCrateRegexIsCompiled(t *testing.T) {
	testkit.WithoutRace(t)
	dir := filepath.Join(t.TempDir(), "code")
	cost, err := Measure(branching(677, 543), dir, 1)
	if code, _ := filepath.Glob(dir + "/*/*"); err != nil || len(code) != 1 || cost.CPU <= 0 || cost.Memory < 1<<20 {
		t.Errorf("%v, the code is in %q, it took %v", err, code, cost)
	}
}

func TestTheChildValidatesTheModuleAsItsAuthorWroteIt(t *testing.T) {
	err := Compile(moduleOf([]byte{0, 0x0b}), "", 1) // it returns nothing
	if err == nil || !strings.HasPrefix(err.Error(), "not a valid module: ") {
		t.Error(err)
	}
}

func TestTheChildGetsOnlyWhatTheCgroupCanSpare(t *testing.T) {
	onLinux(t)
	for spare, want := range map[int]string{80: "48 MiB", 20: "0 MiB"} {
		_, err := limits{cgroup(func() int { return spare }), maxCPU}.compile(bomb(), "", 1)
		wantError(t, err, "it needs more than the "+want+" of memory that its cgroup can spare; give the node more memory")
	}
	if _, err := (limits{cgroup(func() int { return 80 }), maxCPU}).compile(branching(1, 1), "", 1); err != nil {
		t.Errorf("a small module: %v", err)
	}
}

func TestTheChildEndsAtItsLimitOfCPUTime(t *testing.T) {
	onLinux(t)
	_, err := limits{fstest.MapFS{}, time.Second}.compile(bomb(), "", 1)
	wantError(t, err, "it needs more than 1 s of CPU time")
}

// whileCompiling calls do with a child that has become the kernel's first choice, and returns its error.
func whileCompiling(t *testing.T, system cgroup, do func(child *os.Process)) error {
	t.Helper()
	onLinux(t)
	dir, ended := t.TempDir(), make(chan error, 1)
	go func() {
		_, err := limits{system, maxCPU}.compile(bomb(), filepath.Join(dir, "code"), 1)
		ended <- err
	}()
	pid := 0
	testkit.Until(t, "the child has the highest oom_score_adj", func() bool {
		commands, _ := filepath.Glob("/proc/[0-9]*/cmdline")
		return slices.ContainsFunc(commands, func(path string) bool {
			command, _ := os.ReadFile(path)
			score, _ := os.ReadFile(filepath.Join(path, "../oom_score_adj"))
			_, err := fmt.Sscanf(path, "/proc/%d/", &pid)
			return err == nil && bytes.Contains(command, []byte(dir)) && string(score) == "1000\n"
		})
	})
	child, err := os.FindProcess(pid)
	if err != nil {
		t.Fatal(err)
	}
	do(child)
	return <-ended
}

func TestTheChildIsEndedIfTheNodeNeedsTheMemory(t *testing.T) {
	var grown atomic.Int64
	err := whileCompiling(t, func() int { return 1000 - int(grown.Load()) }, func(*os.Process) { grown.Store(990) })
	wantError(t, err, "it was ended, because its cgroup had only 10 MiB of memory left")
}

func TestTheDeathOfTheChildIsOnlyAnError(t *testing.T) {
	err := whileCompiling(t, func() int { return 1000 }, func(child *os.Process) { _ = child.Kill() })
	wantError(t, err, "signal: killed; if the kernel's log says that memory ran out")
}

func TestTheChildTellsAFaultOfTheDiskFromOneOfTheModule(t *testing.T) {
	blocked := filepath.Join(testkit.Files(t, "file", ""), "code")
	if err := Compile(branching(1, 1), blocked, 1); !errors.Is(err, guest.ErrDisk) || !strings.Contains(err.Error(), blocked) {
		t.Errorf("a valid module: %v", err)
	}
	if err := Compile(moduleOf([]byte{0, 0x0b}), blocked, 1); err == nil || errors.Is(err, guest.ErrDisk) {
		t.Errorf("an invalid module: %v", err)
	}
}
