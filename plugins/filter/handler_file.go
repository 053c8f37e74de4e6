package filter

import (
	"os"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A handlerFile notices that the file or the sources of a running handler have another version by now.
// Without a reload, a guard that was tightened there would stay loose, and nothing would show that.
type handlerFile struct {
	paths   []string
	differs func() bool // reads them

	replaced atomic.Bool
	looking  atomic.Bool   // protects seen
	seen     []os.FileInfo // of those paths that existed when they were last read
}

func newHandlerFile(o *Options, m *guest.Module) *handlerFile {
	if bundle := o.Bundle; bundle != nil {
		return &handlerFile{paths: o.Sources, differs: func() bool {
			script, err := bundle()
			return err != nil || artifact.CheckHash(script, m.SHA256) != nil
		}}
	}
	return &handlerFile{paths: []string{m.Path}, differs: func() bool {
		module, err := artifact.ReadModule(m.Path)
		return err == nil && artifact.CheckHash(module, m.SHA256) != nil
	}}
}

// look compares the files with the module in the background, because their mount may hang.
func (f *handlerFile) look() {
	if f.looking.Swap(true) {
		return
	}
	go func() {
		defer f.looking.Store(false)
		var now []os.FileInfo
		for _, path := range f.paths {
			if info, err := os.Stat(path); err == nil { // a download has no file
				now = append(now, info)
			}
		}
		if now != nil && !slices.EqualFunc(f.seen, now, isUnchanged) {
			f.seen = now
			f.replaced.Store(f.differs())
		}
	}()
}

func isUnchanged(was, now os.FileInfo) bool {
	return os.SameFile(was, now) && was.Size() == now.Size() && was.ModTime().Equal(now.ModTime())
}
