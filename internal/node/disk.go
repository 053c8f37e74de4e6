package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"

	"github.com/edgecache/edgecache/store"
)

// openDisk opens the store in node.data_dir. It returns nil if that is not set.
// If the disk is broken, the store is opened anyway, and reports the fault in
// its status.
func openDisk(cfg *Config, log *slog.Logger) (*store.Store, error) {
	if cfg.Node.DataDir == "" {
		log.Info("no disk: node.data_dir is empty, so a restart forgets all entries and invalidations")
		return nil, nil
	}
	setUmask(umask(cfg.Node.DataDir))
	o := cfg.Store
	o.Dir, o.Logger = cfg.Node.DataDir, log
	o.Patient = cfg.Clustered() // under another id, a member would count as dead, and the majority would grow
	disk, err := store.Open(o)
	if err != nil {
		return nil, fmt.Errorf("node.data_dir: %w", err)
	}
	return disk, nil
}

// umask returns the umask with which the node writes its files, so that other
// users cannot read them. If the operator has given a group access to the data
// directory, the group keeps it.
func umask(dir string) int {
	if info, err := os.Stat(dir); err == nil && (info.Mode().Perm()&0o007 == 0 || info.Mode()&fs.ModeSetgid != 0) {
		return 0o077 &^ int(info.Mode().Perm()&0o070)
	}
	return 0o077
}

// validateDataDir returns an error if this cannot be a data directory, because
// it is a file, or would be inside of one.
func validateDataDir(dir string) error {
	at, info, err := ExistingDir(dir)
	switch {
	case dir == "" || errors.Is(err, fs.ErrPermission): // the directory of another user: the node will find out when it starts
		return nil
	case err != nil:
		return fmt.Errorf("data_dir: %w", err)
	case !info.IsDir():
		return fmt.Errorf("data_dir: %s is a file, a directory expected", at)
	}
	return nil
}

// warnOfDirectory returns why this user cannot write to the directory that a key
// names, or "". That is only a warning, because the node may run as another user.
func warnOfDirectory(key, dir string) string {
	if dir == "" {
		return ""
	}
	at, _, err := ExistingDir(dir)
	if err == nil {
		err = mayWrite(at)
	}
	if err != nil {
		return fmt.Sprintf("%s: %s cannot be written by this user: %v", key, at, err)
	}
	return ""
}

// ExistingDir returns path if it exists, and otherwise the nearest directory above
// it that does.
func ExistingDir(path string) (string, fs.FileInfo, error) {
	for at := filepath.Clean(path); ; at = filepath.Dir(at) {
		info, err := os.Stat(at)
		missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
		if !missing || at == filepath.Dir(at) {
			return at, info, err
		}
	}
}
