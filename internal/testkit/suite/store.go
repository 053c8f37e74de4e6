package suite

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A Store has the results of rows in which this build takes no part, such as those of nginx. Its
// file is committed, so that a new machine need not run them either. A result counts only under
// the [Digest] of all that it depends on.
type Store[T any] struct {
	path string

	mu   sync.Mutex // protects the fields below
	rows map[string]stored[T]
	used map[string]bool
}

type stored[T any] struct {
	Digest string
	Result T
}

// OpenStore reads a file, which need not exist.
func OpenStore[T any](t testing.TB, path string) *Store[T] {
	s := &Store[T]{path: path, rows: map[string]stored[T]{}, used: map[string]bool{}}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &s.rows)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("%s: %v; delete the file to run all its rows again", path, err)
	}
	return s
}

// Get returns the result of a row, if that was stored under this digest.
func (s *Store[T]) Get(row, digest string) (result T, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if entry, ok := s.rows[row]; ok && entry.Digest == digest {
		s.used[row] = true
		return entry.Result, true
	}
	return result, false
}

// Put replaces the result of a row.
func (s *Store[T]) Put(row, digest string, result T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rows[row], s.used[row] = stored[T]{digest, result}, true
}

// Save writes a line for each row. After a whole run, it drops the rows that were not used.
func (s *Store[T]) Save(t testing.TB, whole bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var lines []string
	for _, row := range slices.Sorted(maps.Keys(s.rows)) {
		if text, err := json.Marshal(s.rows[row]); err != nil {
			t.Errorf("storing %s: %v", row, err)
		} else if s.used[row] || !whole {
			lines = append(lines, fmt.Sprintf("%q: %s", row, text))
		}
	}
	testkit.WriteFile(t, s.path, "{\n"+strings.Join(lines, ",\n")+"\n}\n")
}
