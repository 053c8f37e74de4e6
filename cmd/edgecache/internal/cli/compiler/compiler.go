// Package compiler validates and compiles plugins in a child process, with limits of time and
// memory. No check can foresee how much a module needs, and wazero cannot be interrupted. If it
// is too much, the child ends, and not the node.
//
// The child shares the node's cgroup. If that runs out of memory, the kernel may kill all its
// processes, as Kubernetes asks with memory.oom.group. So three things keep it from running out:
//
//   - The child may map only what the cgroup could spare at its start.
//   - The parent ends the child if little is left, because the node may grow meanwhile, and
//     one large allocation can pass the kernel's limit.
//   - If both come too late, the child is the kernel's first choice.
package compiler

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/sysmem"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// These and [registry.CompileTime] limit the child. Only Linux limits its CPU time and memory.
const (
	maxCPU    = time.Minute
	maxMemory = 4 << 30

	reserve       = 32 << 20 // bytes of the spare memory that the child does not get; it is ended when half of them are gone
	watchInterval = 10 * time.Millisecond

	shrink = "leave out a large library, or optimize for size"
)

// A Cost is what a compilation took.
type Cost struct {
	CPU    time.Duration
	Memory uint64 // bytes
}

// String compares the cost with the limits.
func (c Cost) String() string {
	return fmt.Sprintf("%.2f s of CPU time and %d MiB of memory; a node allows %.0f s and up to %d MiB", c.CPU.Seconds(), c.Memory>>20, maxCPU.Seconds(), maxMemory>>20)
}

// Compile is a guest.Compiler.
func Compile(module []byte, cacheDir string, pages uint32) error {
	_, err := Measure(module, cacheDir, pages)
	return err
}

// Measure is like [Compile], and also returns what that took.
func Measure(module []byte, cacheDir string, pages uint32) (Cost, error) {
	return limits{os.DirFS("/"), maxCPU}.compile(module, cacheDir, pages)
}

// limits are those of a child.
type limits struct {
	system fs.FS // see [sysmem.Spare]
	cpu    time.Duration
}

// outOfMemory matches the last words of a Go program that the kernel has refused memory. The garbage
// collector of Go 1.26 does not check the memory for its queues, and crashes there.
var outOfMemory = regexp.MustCompile(`out of memory|cannot allocate memory|pthread_create failed|runtime\.\(\*spanQueue\)\.`)

func (l limits) compile(module []byte, cacheDir string, pages uint32) (Cost, error) {
	self, err := executable()
	if err != nil {
		return Cost{}, err
	}
	memory, tooLarge := l.memory()
	if memory == 0 {
		return Cost{}, tooLarge
	}
	ctx, cancel := context.WithTimeoutCause(context.Background(), registry.CompileTime,
		fmt.Errorf("it did not end within %s; give the node more CPU, or %s", registry.CompileTime, shrink))
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer end(nil)
	watching.Go(func() { end(l.watch(ctx)) })

	child := exec.CommandContext(ctx, self, commandName, fmt.Sprint("--dir=", cacheDir), fmt.Sprint("--pages=", pages), fmt.Sprint("--memory=", memory), fmt.Sprint("--cpu=", l.cpu))
	var said bytes.Buffer
	child.Stdin, child.Stderr = bytes.NewReader(module), &said
	out, err := child.Output()
	state := child.ProcessState
	if state == nil {
		return Cost{}, cmp.Or(context.Cause(ctx), err)
	}
	cost := Cost{CPU: state.UserTime() + state.SystemTime()}
	first, _, _ := strings.Cut(strings.TrimSpace(said.String()), "\n")
	switch {
	case err == nil:
		cost.Memory, err = strconv.ParseUint(string(bytes.TrimSpace(out)), 10, 64)
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case state.ExitCode() == exitDisk:
		err = fmt.Errorf("%w%s", guest.ErrDisk, strings.TrimPrefix(string(bytes.TrimSpace(out)), guest.ErrDisk.Error()))
	case outOfMemory.Match(said.Bytes()) || outOfMemory.Match(out):
		err = tooLarge
	case state.Exited() && len(out) > 0:
		err = errors.New(string(bytes.TrimSpace(out)))
	case !state.Exited():
		err = fmt.Errorf("%w; if the kernel's log says that memory ran out, give the node more, or %s", err, shrink)
	default:
		err = fmt.Errorf("%w: %s", err, first)
	}
	return cost, err
}

// memory returns how many bytes the child gets, and the error for a module that needs more.
func (l limits) memory() (bytes uint64, tooLarge error) {
	spare, known := sysmem.Spare(l.system)
	if !known || spare.Bytes >= maxMemory+reserve {
		return maxMemory, fmt.Errorf("it needs more than %d MiB of memory; %s", maxMemory>>20, shrink)
	}
	debug.FreeOSMemory() // garbage may be half of what a node holds
	spare, _ = sysmem.Spare(l.system)
	bytes = min(spare.Bytes-min(spare.Bytes, reserve), maxMemory)
	return bytes, shortage(fmt.Sprintf("it needs more than the %d MiB of memory that %s can spare", bytes>>20, spare.Where))
}

// watch returns an error as soon as memory is about to run out, or nil when ctx ends.
func (l limits) watch(ctx context.Context) error {
	for retry.Sleep(ctx, watchInterval) == nil {
		if spare, known := sysmem.Spare(l.system); known && spare.Bytes < reserve/2 {
			return shortage(fmt.Sprintf("it was ended, because %s had only %d MiB of memory left", spare.Where, spare.Bytes>>20))
		}
	}
	return nil
}

func shortage(what string) error {
	return fmt.Errorf("%s; give the node more memory, lower cache.memory, or %s", what, shrink)
}

// executable returns the path of the program that is running, even if the file
// has been replaced since.
func executable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}
