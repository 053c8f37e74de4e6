package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/edgecache/edgecache/internal/base/durable"
)

// writeFolders adds folders to dir, all or none. Only the user may read them. Each
// appears whole, even after a crash. accept, unless it is nil, sees them in another directory first, and may refuse them.
func writeFolders(dir string, folders map[string]Files, accept func(stage string) error) (err error) {
	names := slices.Sorted(maps.Keys(folders))
	if i := slices.Index(names, OperatorFolder); i > 0 { // first, since the others are worthless without it, and since it stops a second init that runs now
		names[0], names[i] = names[i], names[0]
	}
	for _, name := range names {
		if _, missing := os.Lstat(filepath.Join(dir, name)); missing == nil {
			err = errors.Join(err, fmt.Errorf("%s exists, and init never overwrites; name only new hosts, or give --renew for new certificates", filepath.Join(dir, name)))
		}
	}
	if err != nil {
		return err
	}
	made := os.Mkdir(dir, 0o700)
	if made != nil && !errors.Is(made, fs.ErrExist) {
		return made
	}
	if err = stageAndMove(dir, names, folders, accept); err != nil && made == nil {
		_ = os.Remove(dir) // it stays if somebody else has put something there
	}
	return err
}

func stageAndMove(dir string, names []string, folders map[string]Files, accept func(stage string) error) (err error) {
	stage, err := os.MkdirTemp(dir, ".init-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(stage)) }()
	for name, files := range folders {
		for file, content := range files {
			path := filepath.Join(stage, name, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
				return err
			}
			if err := durable.WriteFile(path, content); err != nil {
				return err
			}
		}
	}
	if accept != nil {
		if err := accept(stage); err != nil {
			return err
		}
	}
	for i, name := range names {
		if err := os.Rename(filepath.Join(stage, name), filepath.Join(dir, name)); err != nil { // a folder replaces neither a folder nor a file
			for _, moved := range names[:i] {
				err = errors.Join(err, os.RemoveAll(filepath.Join(dir, moved)))
			}
			return err
		}
	}
	durable.SyncDir(dir)
	return nil
}
