package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"syscall"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// Sendfile is the name of the fast path that only mirrors use.
const Sendfile = "sendfile"

// TryFastPaths finds out which fast paths this process gets. A node tries them itself, because its
// filter of system calls and its mounts may differ from those of `doctor`. The paths of the disk
// are tried in dir, and are left out if that is "" or cannot be written.
func TryFastPaths(cfg *config.Config, dir string) []registry.FastPath {
	if runtime.GOOS != "linux" {
		return nil
	}
	sockets := registry.FastPath{Name: "socket poller"}
	if cfg.HTTP.StandardSockets {
		sockets.Off, sockets.Remedy = "http.standard_sockets is set, so each connection takes more time and memory", "remove that key"
	}
	file, err := namelessFile(dir)
	if err != nil { // the state of the disk tells of that
		return []registry.FastPath{sockets}
	}
	defer file.Close()
	return []registry.FastPath{
		sockets,
		fastPath(Sendfile, bodies.CheckReady(file), "a mirror's hits of 16 KiB or more are copied, which takes more CPU time", ""),
		fastPath("scratch file", store.CheckScratch(dir), "each hit from disk costs a search", ""),
		fastPath("background fsync", store.CheckSync(), "each fsync can hold up all lookups on the node's only core",
			"allow @aio in the node's filter of system calls, raise fs.aio-max-nr, or give the node a second core"),
	}
}

// fastPath describes the outcome of a trial. Without a remedy, the error decides whether the sandbox or the file system is to blame.
func fastPath(name string, refusal error, cost, remedy string) registry.FastPath {
	if refusal == nil {
		return registry.FastPath{Name: name}
	}
	usual := "put node.data_dir on a local file system such as ext4 or XFS; in a container, mount a volume there"
	if errors.Is(refusal, fs.ErrPermission) || errors.Is(refusal, syscall.ENOSYS) {
		usual = "allow mincore and preadv2 in the node's filter of system calls: SystemCallFilter of a systemd unit, or the seccomp profile of a container"
	}
	return registry.FastPath{Name: name, Off: fmt.Sprintf("%s (%v)", cost, refusal), Remedy: cmp.Or(remedy, usual)}
}

// namelessFile returns a file of one byte, which closing removes.
func namelessFile(dir string) (*os.File, error) {
	if dir == "" {
		return nil, fs.ErrNotExist
	}
	file, err := os.CreateTemp(dir, ".trial-*")
	if err != nil {
		return nil, err
	}
	_, err = file.Write([]byte{0})
	if err = errors.Join(err, os.Remove(file.Name())); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// soundDir returns the data directory, or "" if a trial there might hang.
func (n *Node) soundDir(cfg *config.Config) string {
	if n.disk == nil || n.disk.Status().State != "ok" {
		return ""
	}
	return cfg.Node.DataDir
}
