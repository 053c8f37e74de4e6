package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bmatcuk/doublestar/v4"
)

// maxBytes is the limit of the size of all files of a registry together.
const maxBytes = 64 << 20

// A stamp lists the files of a registry with their state at the time of
// reading. If two stamps are equal, the content is equal as well, as far as the
// file system shows.
type stamp []found

type found struct {
	path string
	of   string      // the configured path that led to the file
	info fs.FileInfo // information on the file itself, not on a link to it
}

func (s stamp) equal(other stamp) bool { return slices.EqualFunc(s, other, same) }

// same reports whether a file is unchanged.
func same(a, b found) bool {
	return a.path == b.path && a.info.Size() == b.info.Size() && a.info.ModTime().Equal(b.info.ModTime()) && os.SameFile(a.info, b.info)
}

// newest returns the time of the newest change of any file.
func (s stamp) newest() time.Time {
	var newest time.Time
	for _, f := range s {
		if t := f.info.ModTime(); t.After(newest) {
			newest = t
		}
	}
	return newest
}

func isGlob(path string) bool { return strings.ContainsAny(path, "*?[") }

func checkPattern(path string) error {
	if path == "" {
		return errors.New("is empty")
	}
	if _, err := filepath.Match(path, ""); isGlob(path) && err != nil {
		return fmt.Errorf("%q: not a glob: %w", path, err)
	}
	return nil
}

// find returns the files that the paths name, and the errors of paths and files
// by their names. Each file comes once. The files of one path are in byte
// order.
func find(paths []string) (all stamp, wrong map[string]error) {
	wrong = map[string]error{}
	var size int64
	seen := map[string]bool{}
	for _, path := range paths {
		files, err := expand(path)
		if err != nil {
			wrong[path] = err
			continue
		}
		for _, file := range files {
			if seen[file] {
				continue
			}
			seen[file] = true
			info, err := os.Stat(file)
			switch {
			case err != nil:
				wrong[file] = err
				continue
			case !info.Mode().IsRegular():
				wrong[file] = fmt.Errorf("%s: a regular file expected, found mode %v", file, info.Mode())
				continue
			case size+info.Size() > maxBytes:
				wrong[file] = fmt.Errorf("%s: with it the registry has more than %d MiB", file, maxBytes>>20)
				continue
			}
			size += info.Size()
			all = append(all, found{file, path, info})
		}
	}
	return all, wrong
}

// expand returns the files of one path.
func expand(path string) ([]string, error) {
	if isGlob(path) {
		if _, err := os.Stat(path); err != nil { // a file may have such a name, and then it is not a glob
			return expandGlob(path)
		}
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{filepath.Clean(path)}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	var files []string
	for _, entry := range entries {
		name := entry.Name()
		if hidden(name) || !slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name))) {
			continue
		}
		file := filepath.Join(path, name)
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			continue
		}
		files = append(files, file)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s: no file *.yaml, *.yml or *.json in this directory; write one with services: [] if none is meant", path)
	}
	return files, nil
}

func expandGlob(pattern string) ([]string, error) {
	matches, err := filepath.Glob(pattern)
	if strings.Contains(pattern, "**") { // directories of any depth
		matches, err = doublestar.FilepathGlob(pattern)
		slices.Sort(matches)
	}
	if err != nil {
		return nil, err
	}
	var files []string
	for _, file := range matches {
		if info, err := os.Stat(file); err == nil && info.IsDir() || hidden(filepath.Base(file)) {
			continue
		}
		files = append(files, filepath.Clean(file))
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s: no file matches; write one with services: [] if none is meant", pattern)
	}
	return files, nil
}

// hidden reports whether a name belongs to a file that editors or Kubernetes
// put beside the real one.
func hidden(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "#") || strings.HasSuffix(name, "~")
}

// directories returns the directories that must be watched to notice changes:
// those of the paths, those below a **, and those with a link on the way to a
// file.
func directories(paths []string, files stamp) []string {
	var dirs []string
	for _, path := range paths {
		dir := rootOf(path)
		if dirs = append(dirs, dir); dir == filepath.Clean(path) {
			continue
		}
		if strings.Contains(path, "**") {
			dirs = append(dirs, below(dir)...)
		}
		dirs = append(dirs, linked(dir)...)
	}
	for _, file := range files {
		dirs = append(dirs, filepath.Dir(file.path))
		dirs = append(dirs, linked(file.path)...)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// baseNames returns the names of the files, and those of their link targets,
// without directories.
func baseNames(contents []*content) map[string]bool {
	names := make(map[string]bool, len(contents))
	for _, c := range contents {
		names[filepath.Base(c.path)] = true
		if target, err := filepath.EvalSymlinks(c.path); err == nil {
			names[filepath.Base(target)] = true
		}
	}
	return names
}

// mostBelow is how many directories are watched for a **. Others are polled.
const mostBelow = 1000

func below(dir string) []string {
	var dirs []string
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error { // directories that cannot be read are polled
		if err != nil || len(dirs) == mostBelow {
			return fs.SkipDir
		}
		if entry.IsDir() {
			dirs = append(dirs, path)
		}
		return nil
	})
	return dirs
}

// linked returns the directories of all links on the way to a path, because
// git-sync and Kubernetes change files by replacing such a link. The last
// directory is that of the target.
func linked(path string) []string {
	const most = 40 // the kernel has the same limit
	var dirs []string
	for range most {
		link := firstLink(path)
		if link == "" {
			return dirs
		}
		target, err := os.Readlink(link)
		if err != nil {
			return dirs
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(link), target)
		}
		path = filepath.Join(target, strings.TrimPrefix(path, link))
		dirs = append(dirs, filepath.Dir(link), filepath.Dir(path))
	}
	return dirs
}

// firstLink returns the shortest beginning of a path that is a link, or "".
func firstLink(path string) string {
	path = filepath.Clean(path)
	for at := 1; at <= len(path); at++ {
		if at < len(path) && path[at] != filepath.Separator {
			continue
		}
		if info, err := os.Lstat(path[:at]); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return path[:at]
		}
	}
	return ""
}
