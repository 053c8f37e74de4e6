package doctor

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// openFiles returns how many files a process may open, or one started from here
// if pid is 0. Go raises the soft limit to the hard one, so that counts.
func openFiles(pid int) (most uint64, known bool) {
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &limit); err != nil {
		return 0, false
	}
	return limit.Max, true
}

// memoryLimit returns how many bytes of memory a process started from here may
// use at most, and what limits it.
func memoryLimit() (most uint64, where string) {
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if info, err := proc.Meminfo(); err == nil && info.MemTotal != nil {
			most, where = *info.MemTotal<<10, "this machine"
		}
	}
	for _, file := range groupFiles() {
		text, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		if n, err := strconv.ParseUint(string(bytes.TrimSpace(text)), 10, 64); err == nil && (most == 0 || n < most) { // without a limit, the text is max, or the number is huge
			most, where = n, "its cgroup"
		}
	}
	return most, where
}

const groups = "/sys/fs/cgroup"

// groupFiles returns the files that may limit the memory: those of this process's
// cgroup, of all above it, and that of the older interface.
func groupFiles() []string {
	files := []string{groups + "/memory/memory.limit_in_bytes"}
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return files
	}
	for line := range strings.Lines(string(text)) {
		path, ok := strings.CutPrefix(strings.TrimSpace(line), "0::")
		for at := filepath.Clean("/" + path); ok; at = filepath.Dir(at) {
			files = append(files, filepath.Join(groups, at, "memory.max"))
			ok = at != "/"
		}
	}
	return files
}

// acceptQueue returns how many connections may wait until a process accepts
// them, or 0 if that is not known.
func acceptQueue() int {
	text, err := os.ReadFile("/proc/sys/net/core/somaxconn")
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(string(bytes.TrimSpace(text)))
	return n
}
