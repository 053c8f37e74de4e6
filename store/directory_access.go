package store

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// besides has what a data directory may hold that is not the store's: the data
// of plugins, and what belongs to a file system of its own.
var besides = []string{"plugins", "plugin-values", "plugins-deployed", "lost+found"}

// shut closes a data directory to other users, who could read it, or hold its
// lock and keep the node from starting. If only the owner and the group have
// access, the directory stays as it is, because the group may have been let in
// on purpose. If the directory also holds files that are not the node's, other
// users may need those, so only the store's files are closed.
func shut(disk vfs.FS, dir string, log *slog.Logger) {
	if vfs.Root(disk) != vfs.Default {
		return // a file system in memory has no users
	}
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() || isShut(info) {
		return // lockDir reports what else is wrong with it
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	var errs []error
	sticky := info.Mode()&fs.ModeSticky != 0 // like /tmp, which is for all users
	alone := !sticky
	for _, e := range entries {
		if _, _, numbered := parseDirectory(e.Name()); numbered || slices.Contains([]string{lockName, ballastName, inodeBallastName}, e.Name()) {
			errs = append(errs, shutOne(filepath.Join(dir, e.Name())))
		} else if !slices.Contains(besides, e.Name()) {
			alone = false
		}
	}
	if alone && shutOne(dir) == nil {
		log.Info("store: the data directory is closed to other users now; chmod 750 lets its group read it", "dir", dir)
		return
	}
	if info.Mode().Perm()&0o002 != 0 && !sticky {
		errs = append(errs, fmt.Errorf("its mode is %s", info.Mode()))
	}
	if err := errors.Join(errs...); err != nil {
		log.Warn("store: other users of this machine have access to the data directory, and this node's user cannot change that: have its owner run chmod 700, "+
			"or set node.data_dir to a new directory below", "dir", dir, "err", err)
	}
}

// shutOne takes access to a file or directory away from other users, and from
// the group as well. The group keeps its access if the setgid bit says that new
// files belong to it.
func shutOne(path string) error {
	info, err := os.Stat(path)
	if err != nil || isShut(info) {
		return err
	}
	keep := fs.FileMode(0o700)
	if info.Mode()&fs.ModeSetgid != 0 {
		keep = fs.ModeSetgid | 0o770
	}
	return os.Chmod(path, info.Mode()&keep)
}

// isShut reports whether only the owner and the group have access.
func isShut(info fs.FileInfo) bool { return info.Mode().Perm()&0o007 == 0 }
