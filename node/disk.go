package node

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/store"
)

// openDisk opens the store in node.data_dir. It returns nil if that is not set.
// If the disk is broken, the store is opened anyway, and reports the fault in
// its status.
func openDisk(cfg *config.Config, log *slog.Logger) (*store.Store, error) {
	if cfg.Node.DataDir == "" {
		log.Info("no disk: node.data_dir is empty, so a restart forgets all entries and invalidations")
		return nil, nil
	}
	setUmask(umask(cfg.Node.DataDir))
	o := cfg.Store
	o.Dir, o.Logger, o.Judged = cfg.Node.DataDir, log, true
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
