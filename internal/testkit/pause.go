//go:build unix

package testkit

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

// Pause stops a process until it gets SIGCONT, and returns once it stands still.
// SIGSTOP goes to one thread, and until that gets a processor, the others go on
// answering requests.
func Pause(t testing.TB, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Errorf("pausing process %d: %v", pid, err)
		return
	}
	Until(t, "the process stands still", func() bool { return standsStill(pid) })
}

// standsStill reports whether all threads of a process have stopped or ended. Without
// /proc it cannot tell, and says yes.
func standsStill(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is well-formed
	return !slices.ContainsFunc(threads, func(file string) bool {
		status, err := os.ReadFile(file)
		return err == nil && !bytes.Contains(status, []byte("\nState:\tT")) && !bytes.Contains(status, []byte("\nState:\tZ"))
	})
}
