package main

import (
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// loadFiles loads a module whose packages each have one source.
func loadFiles(t *testing.T, sources map[string]string) map[string]*types.Package {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"go.mod": "module m.test\ngo 1.26\n"}
	for path, text := range sources {
		files[path+"/source.go"] = text
	}
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	packages, err := load(dir, target{".", "./...", "linux", "amd64"})
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

func TestBreaksAreFoundAndMovesAreFollowed(t *testing.T) {
	const (
		declared = "type T struct{ N int }; func (T) Get(key string) *T"
		moved    = `package a; import "m.test/internal/b"; type T = b.T; func New() T`
	)
	old := loadFiles(t, map[string]string{"a": "package a; func New() T; " + declared})
	for name, test := range map[string]struct{ a, b, want string }{
		"unchanged":       {"package a; func New() T; " + declared, "", ""},
		"removed":         {"package a; " + declared, "", "New: removed"},
		"changed":         {"package a; func New() *T; " + declared, "", "New: changed from func() T to func() *T"},
		"now a command":   {"package main", "", "removed"},
		"moved":           {moved, "type T struct{ N, More int }; func (T) Get(name string) *T", ""},
		"moved, no field": {moved, "type T struct{}; func (T) Get(string) *T", "T.N: removed"},
		"moved, a slice":  {moved, "type T struct{ N int; S []int }; func (T) Get(string) *T", "T: old is comparable, new is not"},
		"moved, changed": {moved, "type T struct{ N int }; func (T) Get(int) *T",
			"T.Get: changed from func(string) *m.test/a.T to func(int) *m.test/internal/b.T"},
	} {
		t.Run(name, func(t *testing.T) {
			var want []string
			if test.want != "" {
				want = []string{"m.test/a: " + test.want}
			}
			now := loadFiles(t, map[string]string{"a": test.a, "internal/b": "package b; " + test.b})
			if got := breaks(old, now); !slices.Equal(got, want) {
				t.Errorf("breaks = %q, want %q", got, want)
			}
			if now["m.test/internal/b"] != nil {
				t.Error("an internal package counts as importable")
			}
		})
	}
}

func TestOnlyListedFindingsAreAccepted(t *testing.T) {
	const list = "# a comment\n\nv1 http: F: removed\nnew extra\n"
	found := []string{"v1 " + module + "http: F: removed", "new " + module + "extra"}
	if report := judge(found, list); report != "" {
		t.Errorf("all findings are listed, and the report is:\n%s", report)
	}
	for want, report := range map[string]string{
		"Restore the names:\n\tv2 http: F: removed\n": judge(append(found[:2:2], "v2 http: F: removed"), list),
		"meant for users:\n\tnew other\n":             judge(append(found[:2:2], "new other"), list),
		"Delete them:\n\tv1 http: F: removed\n":       judge(found[1:], list),
	} {
		if !strings.HasSuffix(report, want) || strings.Count(report, "\t") != 1 {
			t.Errorf("report %q, want only %q", report, want)
		}
	}
}

func TestAnInternalPackageMayChangeItsFolder(t *testing.T) {
	returning := func(folder, name string) map[string]*types.Package {
		return loadFiles(t, map[string]string{
			"a":    `package a; import "m.test/` + folder + `"; func New() b.` + name,
			folder: "package b; type T int; type U int",
		})
	}
	old := returning("internal/b", "T")
	if got := breaks(old, returning("internal/model/b", "T")); got != nil {
		t.Errorf("the same type gives %q", got)
	}
	if got := breaks(old, returning("internal/model/b", "U")); len(got) != 1 {
		t.Errorf("another type gives %q", got)
	}
}
