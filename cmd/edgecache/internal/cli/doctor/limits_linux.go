package doctor

import (
	"bytes"
	"os"
	"strconv"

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
