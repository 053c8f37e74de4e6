package plugincmd

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/plugins/script"
)

// sources say what a module was built from. The module carries them, so they are committed, copied and
// signed with it. Their paths count from the folder of the source, and are the same in every checkout.
type sources struct {
	Source string            `json:"source"`        // the file that the build began with
	Kit    string            `json:"kit,omitempty"` // what --pdk said
	Sums   map[string]string `json:"sums"`          // by path or pattern; see sumOf

	dir string // the folder of the source, without links
}

// A module has its sources' hashes in a custom section, and a bundle in a comment before its source map.
const (
	sourcesSection = "edgecache.sources"
	sourcesComment = "\n//# edgecacheSources="
	mapComment     = "\n//# sourceMappingURL="
)

// newSources hashes the files of a build as they are now.
func newSources(source, kit string, files []string) *sources {
	dir := filepath.Dir(source)
	s := &sources{Source: filepath.Base(source), Sums: map[string]string{}, dir: realDir(dir)}
	if kit != "" {
		s.Kit = s.nameOf(dir, kit)
	}
	for _, file := range slices.Compact(slices.Sorted(slices.Values(files))) {
		name := s.nameOf(dir, file)
		s.Sums[name] = sumOf(s.path(name))
	}
	return s
}

func realDir(dir string) string {
	dir, _ = filepath.Abs(dir) // without a working directory, no file can be read either
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		return resolved
	}
	return dir
}

// nameOf returns the name of a file in Sums. Some tools report it below dir as the user spelt that, and others without links.
func (s *sources) nameOf(dir, file string) string {
	dir, _ = filepath.Abs(dir)
	file, _ = filepath.Abs(file)
	name, err := filepath.Rel(dir, file)
	if err != nil || !filepath.IsLocal(name) {
		if name, err = filepath.Rel(s.dir, filepath.Join(realDir(filepath.Dir(file)), filepath.Base(file))); err != nil {
			name = file // it is on another drive
		}
	}
	return filepath.ToSlash(name)
}

func (s *sources) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.dir, name)
}

// sumOf returns the sum of a file, whatever git on Windows does to its lines. That of a pattern
// covers only the names that it matches, so that a new file shows. It is "" if there is nothing.
func sumOf(path string) string {
	var content []byte
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		content, _ = os.ReadFile(path) // a file that cannot be read differs from what was built
	} else {
		dir, pattern := filepath.Split(path)
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			matches, _ := filepath.Match(pattern, e.Name())
			if matches && !notCompiled.MatchString(e.Name()) && !ignoredName.MatchString(e.Name()) {
				content = fmt.Appendln(content, e.Name())
			}
		}
		if content == nil {
			return ""
		}
	}
	sum := sha256.Sum256(bytes.ReplaceAll(content, []byte("\r\n"), []byte("\n")))
	return fmt.Sprintf("%x", sum[:8])
}

// changed returns the files that are no longer those of the build.
func (s *sources) changed() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Sums)) {
		if now := sumOf(s.path(name)); now != s.Sums[name] && (now != "" || !s.mayLack(name)) {
			names = append(names, name)
		}
	}
	return names
}

// mayLack reports whether a checkout can be without a file of the build, and still have the same plugin.
// A package, a kit or a library may be installed elsewhere or not at all, and git may ignore a lock file.
func (s *sources) mayLack(name string) bool {
	isLock := path.Base(name) == cargoLock || slices.Contains(project.LockFiles, path.Base(name))
	_, noFolder := os.Stat(filepath.Dir(s.path(name)))
	isElsewhere := !filepath.IsLocal(name) && noFolder != nil
	return isLock || isElsewhere || slices.Contains(strings.Split(name, "/"), "node_modules")
}

// addTo returns a module or a bundle with the hashes in it.
func (s *sources) addTo(module []byte) []byte {
	text, _ := json.Marshal(s) // these types cannot fail
	if at := bytes.LastIndex(module, []byte(mapComment)); at >= 0 && script.Is(module) {
		return slices.Concat(module[:at], []byte(sourcesComment), text, module[at:])
	}
	return guest.WithSection(module, sourcesSection, text)
}

// sourcesIn returns the hashes in a module or a bundle, for the files in a folder, or nil.
func sourcesIn(module []byte, dir string) *sources {
	text := guest.Section(module, sourcesSection)
	if at := bytes.LastIndex(module, []byte(sourcesComment)); at >= 0 && script.Is(module) {
		text, _, _ = bytes.Cut(module[at+len(sourcesComment):], []byte("\n"))
	}
	s := &sources{dir: realDir(dir)}
	if json.Unmarshal(text, s) != nil || s.Source == "" {
		return nil
	}
	return s
}
