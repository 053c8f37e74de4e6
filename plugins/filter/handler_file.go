package filter

import (
	"os"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/plugin/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A handlerFile notices that the file of a running handler has another version by now. Without a
// reload, a guard that was tightened there would stay loose, and nothing would show that.
type handlerFile struct {
	replaced atomic.Bool
	looking  atomic.Bool // protects seen
	seen     os.FileInfo // of the file when it was last read
}

// look compares the file with the module in the background, because its mount may hang.
func (f *handlerFile) look(m *guest.Module) {
	if f.looking.Swap(true) {
		return
	}
	go func() {
		defer f.looking.Store(false)
		now, err := os.Stat(m.Path)
		if err != nil || f.hasSeen(now) { // a download has no file
			return
		}
		if module, err := artifact.ReadModule(m.Path); err == nil {
			f.seen = now
			f.replaced.Store(artifact.CheckHash(module, m.SHA256) != nil)
		}
	}()
}

func (f *handlerFile) hasSeen(now os.FileInfo) bool {
	return os.SameFile(f.seen, now) && f.seen.Size() == now.Size() && f.seen.ModTime().Equal(now.ModTime())
}
