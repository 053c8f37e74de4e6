package suite_test

import (
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit/suite"
)

func TestAResultLastsUntilItsDigestChangesOrItsRowIsGone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stored.json")
	s := suite.OpenStore[int](t, path)
	nextRun := func(whole bool) {
		s.Save(t, whole)
		s = suite.OpenStore[int](t, path)
	}
	expect := func(row, digest string, want int) {
		t.Helper()
		if got, found := s.Get(row, digest); got != want || found != (want != 0) {
			t.Errorf("%s under %q is %d, %t; want %d", row, digest, got, found, want)
		}
	}
	expect("git", "", 0)
	s.Put("git", "a", 1)
	s.Put("npm", "a", 2)
	nextRun(true)
	nextRun(false)
	expect("git", "b", 0)
	expect("git", "a", 1)
	nextRun(true)
	expect("git", "a", 1)
	expect("npm", "a", 0)
}
