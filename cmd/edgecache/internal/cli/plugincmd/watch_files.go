package plugincmd

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/plugins/script"
)

// A watch looks at the files again and again. Events of the system would need a case for
// each way in which editors save, and do not cross the mounts of containers.
const lookEvery = 100 * time.Millisecond

// stamps say, by path, when files were written and how large they are.
type stamps map[string][2]int64

// pluginStamps are those of all files that a test depends on.
type pluginStamps struct {
	builds            bool
	sources, fixtures stamps
}

func (p pluginStamps) equal(q pluginStamps) bool {
	return maps.Equal(p.sources, q.sources) && maps.Equal(p.fixtures, q.fixtures)
}

// awaitSave returns when the files have changed and then come to rest, or ctx is done.
func awaitSave(ctx context.Context, tested pluginStamps, look func() pluginStamps) pluginStamps {
	for last := tested; ; {
		select {
		case <-ctx.Done():
			return last
		case <-time.After(lookEvery):
		}
		now := look()
		if now.equal(last) && !now.equal(tested) {
			return now
		}
		last = now
	}
}

var (
	sourceName = regexp.MustCompile(`\.(go|mod|sum|rs|toml|c|h|ts|yaml)$`)
	// bundledName matches what a script may import, and the files that choose its libraries.
	bundledName = regexp.MustCompile(`\.([cm]?[jt]sx?|jsonc?|toml|txt|html|sql)$`)
	// ignoredName matches the files of editors, and the directories that builds write to.
	ignoredName = regexp.MustCompile(`^[.#]|~$|^(target|node_modules)$`)
)

func (w *watch) look() pluginStamps {
	p := pluginStamps{w.builds(), stamps{}, stamps{}}
	dir, places := w.build.dir, w.files.fixtures
	if len(places) == 0 {
		places = []string{filepath.Join(dir, "tests")}
		if _, err := os.Stat(places[0]); err != nil {
			places[0] = filepath.Join(dir, "..", "tests")
		}
	}
	for _, place := range places {
		p.fixtures.walk(place, func(string) bool { return true })
	}
	if p.builds {
		wanted := sourceName
		if t, _ := (&pluginBuild{dir: dir}).find(); t == &bundler { // the build reports an error
			wanted = bundledName
		}
		p.sources.walk(dir, func(path string) bool {
			_, isFixture := p.fixtures[path]
			return !isFixture && wanted.MatchString(path) && !w.writes(path)
		})
	}
	paths := []string{w.path}
	if w.path == dir {
		paths = nil
		entries, _ := os.ReadDir(dir) // the test says what is wrong with it
		for _, e := range entries {
			runnable := script.IsPath(e.Name()) || filepath.Ext(e.Name()) == ".wasm"
			if runnable != p.builds && !ignoredName.MatchString(e.Name()) {
				paths = append(paths, filepath.Join(dir, e.Name()))
			}
		}
	}
	for _, path := range paths {
		manifest := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)) + ".yaml"
		p.sources.add(filepath.Join(dir, manifest), filepath.Join(dir, "..", manifest))
		if !p.builds {
			p.sources.add(path)
		}
	}
	p.sources.add(w.files.manifest)
	p.sources.add(w.inputs...)
	return p
}

// follow makes the watch look at the files of a build too. It adds them to those that were seen, so that they do not count as saved.
func (w *watch) follow(s *sources, seen stamps) {
	for name := range s.Sums {
		if path := s.path(name); !slices.Contains(w.inputs, path) {
			w.inputs = append(w.inputs, path)
			seen.add(path)
		}
	}
}

// writes reports whether a file is a result of the build, which must not start another one.
func (w *watch) writes(path string) bool {
	return strings.HasSuffix(path, project.BundleSuffix) || filepath.Base(path) == filepath.Base(w.build.module)
}

// add notes those of the paths that are files, or links to files.
func (s stamps) add(paths ...string) {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			s[path] = [2]int64{info.ModTime().UnixNano(), info.Size()}
		}
	}
}

// walk notes a file, or the wanted files in and below a directory.
func (s stamps) walk(root string, wanted func(path string) bool) {
	s.add(root)
	_ = fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return nil // a file may vanish while an editor saves
		}
		ignored := ignoredName.MatchString(d.Name())
		if ignored && d.IsDir() {
			return fs.SkipDir
		}
		if path := filepath.Join(root, name); !ignored && wanted(path) {
			s.add(path)
		}
		return nil
	})
}
