//go:build linux

package scorecard_test

import (
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A usage is what the operating system has counted over all starts of a process, in bytes.
type usage struct{ memory, written int }

// A process is a running cache.
type process struct {
	*testkit.Process
	usage
	t        testing.TB
	address  string              // answers /readyz without asking the source
	admin    string              // "": it has no admin port
	setClock func(time.Duration) // puts the wall clock forward, from the next start on
}

// newNode prepares an edgecache with default settings, and these sections in YAML.
func newNode(t testing.TB, path, sections string) *process {
	return configured(t, testkit.NewNode(t, path, testkit.Address(t), testkit.Address(t)), sections)
}

// configured is newNode for a node that exists, such as one of a cluster.
func configured(t testing.TB, n *testkit.Node, sections string) *process {
	n.Configure("log: {level: error}\n" + sections)
	return &process{Process: n.Process, t: t, address: n.Data, admin: n.Admin, setClock: n.SetClock}
}

// start returns what the clock of the process shows once it is ready.
func (p *process) start() time.Time {
	p.Start()
	clock, err := http.ParseTime(p.awaitReady().Get("Date"))
	must(p.t, err)
	return clock
}

func (p *process) awaitReady() http.Header { return p.AwaitOK("http://" + p.address + "/readyz") }

func (p *process) stop(signal os.Signal) {
	p.memory = max(p.memory, p.Counter("status", "VmHWM")*kib)
	p.written += p.Counter("io", "write_bytes")
	p.Signal(signal)
	p.Wait()
}

// skipTime shuts the cache down, and starts it as if this time had passed.
func (p *process) skipTime(d time.Duration) {
	p.stop(syscall.SIGTERM)
	p.setClock(d)
	if time.Until(p.start()) < d/2 {
		testkit.Missing(p.t, "the clock of this program does not move: leave out -program and -release")
	}
}

// newClient returns a client that waits this long for the head of each response, as real ones do.
func newClient(timeout time.Duration) *http.Client {
	return &http.Client{Timeout: timeout + testkit.Patience,
		Transport: &http.Transport{ResponseHeaderTimeout: timeout, DisableKeepAlives: true, DisableCompression: true}}
}

// mountDisk makes a directory a file system of its own until the test ends.
func mountDisk(t testing.TB, dir string) {
	if err := syscall.Mount("edgecache-scorecard", dir, "tmpfs", 0, "size=1g"); err != nil {
		t.Skipf("this row needs root, to mount a disk: %v", err)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// fillDisk acts as another program that fills a disk from [mountDisk].
func fillDisk(t testing.TB, dir string, percent uint64) {
	var disk syscall.Statfs_t
	must(t, syscall.Statfs(dir, &disk))
	file, err := os.Create(filepath.Join(dir, "other"))
	must(t, err)
	defer file.Close()
	size := int64(disk.Bavail-disk.Blocks*(100-percent)/100) * int64(disk.Bsize)
	// A signal can interrupt the call.
	testkit.Eventually(t, "filling the disk", func() error { return syscall.Fallocate(int(file.Fd()), 0, 0, size) })
}
