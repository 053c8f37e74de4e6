package file

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A look checks every file, so a look for each name would cost the square of
// their number. With more than a few files, lookups rely on the last look for a
// while, which grows with the cost of a look. After an invalidation they do not.
const (
	fewFiles    = 100
	reliedLeast = time.Second
	reliedEach  = 200 * time.Microsecond // for each file
)

// glance returns the state of the last look if a lookup may rely on it, and nil
// otherwise. It checks the directories of the paths, and the files that have the
// name. Another file may have gained the name since, so glance attests the age of
// the look.
func (s *Source) glance(ctx context.Context, name string) *state {
	select {
	case s.turn <- struct{}{}: // a look that is under way may bring a change
	case <-ctx.Done():
		return nil
	}
	st, looked, roots := s.state.Load(), s.looked, s.roots
	<-s.turn
	if st == nil || st.holders == nil || st.expired() || looked.Before(registry.WantedSince(ctx)) {
		return nil
	}
	relied := min(max(reliedLeast, time.Duration(len(st.stamp))*reliedEach), s.o.Poll)
	if time.Since(looked) >= relied || !roots.holds() || !st.holders[name].holds() || !registry.Attest(ctx, registry.Evidence{Asked: looked}) {
		return nil
	}
	return st
}

// holds reports whether the files of a stamp are unchanged, and those that were
// missing still are.
func (s stamp) holds() bool {
	return !slices.ContainsFunc(s, func(f found) bool {
		info, err := os.Stat(f.path)
		if err != nil || f.info == nil {
			return err == nil || f.info != nil
		}
		return !same(f, found{path: f.path, info: info})
	})
}

// holders returns the files that have each name, or nil if there are only a few
// files.
func holders(contents []*content) map[string]stamp {
	if len(contents) <= fewFiles {
		return nil
	}
	of := map[string]stamp{}
	for _, c := range contents {
		for _, name := range slices.Concat(c.names, c.gone) {
			of[name] = append(of[name], c.found)
		}
	}
	return of
}

// rootsOf returns the stamp of the directories in which the paths begin. It
// changes when a file in them is added, replaced or removed.
func rootsOf(paths []string) (roots stamp) {
	seen := map[string]bool{}
	for _, path := range paths {
		if dir := rootOf(path); !seen[dir] {
			seen[dir] = true
			info, _ := os.Stat(dir) // nil stands for a missing directory, which find reports
			roots = append(roots, found{path: dir, info: info})
		}
	}
	return roots
}

// rootOf returns the directory that a path names, or else the one that has its
// file or the beginning of its glob.
func rootOf(path string) string {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return filepath.Clean(path)
	}
	dir := filepath.Dir(path)
	for isGlob(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}
