package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/registry"
)

// HasCluster reports whether init has written a cluster into a directory.
func HasCluster(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, OperatorFolder))
	return err == nil && info.IsDir()
}

// FollowKey makes the folders in dir follow the use or the removal of a key, and returns the
// files that it has changed. isOurs reports whether a file has a key of that cluster.
func FollowKey(dir string, step registry.KeyringStep, key string, isOurs func(file string) bool) ([]string, error) {
	if step == registry.KeyringInstall || !isOurs(filepath.Join(dir, OperatorFolder, clusterKeyFile)) {
		return nil, nil
	}
	return rewrite(filesIn(dir, "*/"+clusterKeyFile), func(text []byte) []byte {
		var keys []string
		for _, line := range textfile.Lines(text) {
			if !strings.HasPrefix(line.Text, "#") {
				keys = append(keys, line.Text)
			}
		}
		next := slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return k == key })
		if step == registry.KeyringUse {
			next = slices.Insert(next, 0, key)
		}
		if len(next) == 0 || slices.Equal(keys, next) {
			return text
		}
		return []byte(strings.Join(next, "\n") + "\n")
	})
}

// rewrite edits files, and returns those that have changed.
func rewrite(paths []string, edit func(text []byte) []byte) (changed []string, err error) {
	for _, path := range paths {
		text, failure := os.ReadFile(path)
		if next := edit(text); failure == nil && !slices.Equal(next, text) {
			if failure = replaceFile(path, next); failure == nil {
				changed = append(changed, path)
			}
		}
		err = errors.Join(err, failure)
	}
	return changed, err
}

// filesIn returns the paths in dir that match a pattern.
func filesIn(dir string, patterns ...string) (paths []string) {
	for _, pattern := range patterns {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		for _, name := range found {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// replaceFile follows links, with which folders may share a file.
func replaceFile(path string, text []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	return durable.WriteFile(path, text)
}
