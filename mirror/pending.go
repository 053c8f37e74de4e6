package mirror

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/registry"
)

// PendingWrites keeps a file for each write that is on its way to the origin. A node that is
// killed before it has invalidated finds the file at its next start, also after a power cut.
// The zero value keeps nothing.
type PendingWrites struct {
	Dir string
	Log *slog.Logger
}

// Begin notes what a write may change, until end is called. A failing disk stops no write.
func (p PendingWrites) Begin(changed []registry.Selector) (end func()) {
	if p.Dir == "" || len(changed) == 0 {
		return func() {}
	}
	if os.Mkdir(p.Dir, 0o700) == nil { // otherwise it exists, or CreateTemp fails too
		durable.SyncDir(filepath.Dir(p.Dir))
	}
	file, err := os.CreateTemp(p.Dir, "")
	if err != nil {
		return func() {} // the store reports the state of the disk
	}
	_ = json.NewEncoder(file).Encode(changed)
	_ = file.Sync()
	_ = file.Close()
	durable.SyncDir(p.Dir)
	return func() { _ = os.Remove(file.Name()) } // a file that stays causes one needless invalidation
}

// Recover calls invalidate for each write that an earlier process has not ended.
func (p PendingWrites) Recover(invalidate func(changed []registry.Selector) error) {
	files, _ := os.ReadDir(p.Dir) // it is missing until the first write
	for _, file := range files {
		path := filepath.Join(p.Dir, file.Name())
		var changed []registry.Selector
		data, err := os.ReadFile(path)
		if err == nil && json.Unmarshal(data, &changed) == nil { // half a file is of a write that was never sent
			err = invalidate(changed)
		}
		if err = errors.Join(err, os.Remove(path)); err != nil {
			p.Log.Warn("a write from before the restart may have left an old response; invalidate its URL", "err", err)
		}
	}
}
