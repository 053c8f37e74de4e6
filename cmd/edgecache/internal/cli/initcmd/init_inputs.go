package initcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/project"
)

// addFiles adds the files in dir that a node reads for an input, and no others: a signing key or
// a password may lie beside them.
func addFiles(files setup.Files, dir string, in config.Input) error {
	if !filepath.IsLocal(in.Path) {
		return fmt.Errorf("%s is outside of its folder", in.Path)
	}
	names, err := filesOf(dir, in)
	if err != nil {
		return err
	}
	for _, name := range names {
		content, err := fs.ReadFile(os.DirFS(dir), filepath.ToSlash(name))
		if errors.Is(err, fs.ErrNotExist) {
			return textfile.HidePath(in.Path, &fs.PathError{Op: "open", Path: in.Path, Err: fs.ErrNotExist})
		} else if err != nil {
			return err
		}
		files[name] = content
	}
	return nil
}

// filesOf returns paths that count from dir.
func filesOf(dir string, in config.Input) ([]string, error) {
	name, full := filepath.Clean(in.Path), filepath.Join(dir, in.Path)
	isNoFile := func(name string) bool {
		info, err := os.Stat(filepath.Join(dir, name))
		return err != nil || info.IsDir()
	}
	switch {
	case in.IsPlugin && project.Is(full):
		p, err := project.Read(full, os.Getenv(project.EnvironmentVariable))
		if err != nil {
			return nil, err
		}
		return p.FilesIn(dir)
	case in.IsPlugin:
		beside := []string{name + artifact.SignatureSuffix}
		if !in.HasManifest {
			beside = append(beside, artifact.ManifestPath(name))
		}
		return append(slices.DeleteFunc(beside, isNoFile), name), nil
	case in.OfServices && isNoFile(name):
		names, err := serviceFiles(os.DirFS(dir), in.Path)
		return slices.DeleteFunc(names, func(name string) bool { return isNoFile(name) || hiddenName.MatchString(filepath.Base(name)) }), err
	}
	return []string{name}, nil
}

// hiddenName matches the files of editors and Kubernetes, which a file registry skips.
var hiddenName = regexp.MustCompile(`^[.#]|~$`)

// serviceFiles expands the directory or the glob of a file registry.
func serviceFiles(folder fs.FS, written string) (names []string, err error) {
	pattern := filepath.ToSlash(filepath.Clean(written))
	if entries, err := fs.ReadDir(folder, pattern); err == nil {
		for _, e := range entries {
			if slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(e.Name()))) {
				names = append(names, filepath.Join(pattern, e.Name()))
			}
		}
		return names, nil
	}
	if names, err = fs.Glob(folder, pattern); strings.Contains(pattern, "**") {
		names, err = doublestar.Glob(folder, pattern)
	}
	if err == nil && len(names) == 0 {
		err = &fs.PathError{Op: "open", Path: written, Err: fs.ErrNotExist}
	}
	return names, err
}
