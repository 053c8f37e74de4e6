package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// shippedFigures compare a node in the surroundings that packages and images give it with the bare program.
// Large hits from disk lose most if a fast path is off.
func shippedFigures() []figure {
	beside := func(inside surroundings) contest {
		return contest{ours: inside.start, peers: []starter{bareNode}, lasting: true}
	}
	return []figure{
		{"shipped/unit", "the hits of mirror/disk under the systemd unit's filter of system calls against the bare program", "≥ 0.9", atLeast(0.9), beside(underUnit)},
		{"shipped/overlay", "the same with the data directory on overlayfs", "≥ 0.9", atLeast(0.9), beside(onOverlay)},
		{"shipped/tmpfs", "the same with the data directory on tmpfs", "≥ 0.9", atLeast(0.9), beside(onTmpfs)},
	}
}

// surroundings return a command that prepares them, and then becomes the program in its further arguments.
type surroundings func(context.Context, *bench) ([]string, error)

func (s surroundings) start(ctx context.Context, b *bench) (_ *entrant, err error) {
	if b.launcher, err = s(ctx, b); err != nil {
		return nil, err
	}
	return startCountingSendfile(ctx, b)
}

func bareNode(ctx context.Context, b *bench) (*entrant, error) {
	e, err := startCountingSendfile(ctx, b)
	if err == nil {
		e.name = "the bare program"
	}
	return e, err
}

// startCountingSendfile starts the node of mirror/disk, whose note says how much of its bodies the kernel has sent.
func startCountingSendfile(ctx context.Context, b *bench) (*entrant, error) {
	e, err := largeOnDisk.startNode(ctx, b)
	if err != nil {
		return nil, err
	}
	watch := e.watch
	e.watch = func() (verdict, error) {
		judge, err := watch()
		before, countErr := e.server.written()
		return func(answers float64) (string, error) {
			after, countErr := e.server.written()
			_, err := judge(answers)
			return percent(min(after-before, answers*largeSize), answers*largeSize) + " by sendfile", errors.Join(err, countErr)
		}, errors.Join(err, countErr)
	}
	return e, nil
}

// written returns the bytes of write and sendfile. Linux does not count those of send, which a node's sockets use otherwise.
func (p *process) written() (bytes float64, err error) {
	counts, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(counts), "wchar:")
	_, err = fmt.Sscan(rest, &bytes)
	return bytes, err
}

// onOverlay is the root file system of a container, whose upper layer is on the disk of the bare program.
func onOverlay(ctx context.Context, b *bench) ([]string, error) {
	return mounted(ctx, b, "mkdir lower upper work && mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay")
}

func onTmpfs(ctx context.Context, b *bench) ([]string, error) {
	return mounted(ctx, b, "mount -t tmpfs tmpfs")
}

// mounted mounts a mirror's data directory in a namespace of the node's own, so the mount ends with the node.
func mounted(ctx context.Context, b *bench, mount string) ([]string, error) {
	if exec.CommandContext(ctx, "unshare", "--mount", "true").Run() != nil {
		return nil, missing("a mount namespace", "run this as root, with unshare from util-linux")
	}
	dir := b.dataDir(mirrorLabel)
	return []string{"unshare", "--mount", "sh", "-c", mount + " " + filepath.Base(dir) + ` && exec "$@"`, "sh"}, os.Mkdir(dir, 0o700)
}
