package main

import (
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// loadFiles loads a module whose packages each have one source. Only the package a is public.
func loadFiles(t *testing.T, sources map[string]string) map[string]*types.Package {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"go.mod": "module " + strings.TrimSuffix(module, "/") + "\ngo 1.26\n"}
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
	packages, err := load(dir, target{".", "linux", "amd64", []string{module + "a"}})
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

func TestOnlyThePublicPackagesAndWhatTheyExposeCanBreak(t *testing.T) {
	const sources = `package a; import "` + module + `b"
		type Client struct{ private b.Hidden }
		func New() Client
		func (*Client) Status() map[string][]b.Status
		--package b
		type Status struct{ Level *Level; private Hidden }
		func (*Status) Cause() Cause
		type Level int
		const High Level = 1
		type Cause struct{ Text string }
		type Hidden struct{ N int }
		const Limit = 1
		func Parse()`
	edited := func(from, to string) map[string]*types.Package {
		a, b, _ := strings.Cut(strings.Replace(sources, from, to, 1), "--")
		return loadFiles(t, map[string]string{"a": a, "b": b})
	}
	old := edited("", "")
	for name, test := range map[string]struct{ from, to, want string }{
		"unchanged":                       {"", "", ""},
		"a function is removed":           {"func New() Client", "", "a: New: removed"},
		"a function is changed":           {"New() Client", "New() *Client", "a: New: changed from func() Client to func() *Client"},
		"an exposed type grows":           {"Text string", "Text, More string", ""},
		"an exposed type loses a field":   {"Level *Level;", "", "b: Status.Level: removed"},
		"an exposed type loses a method":  {"func (*Status) Cause() Cause", "", "b: (*Status).Cause: removed"},
		"a method's result loses a field": {"Text string", "", "b: Cause.Text: removed"},
		"a field's type loses a constant": {"const High Level = 1", "", "b: High: removed"},
		"another type changes":            {"N int", "", ""},
		"another constant changes":        {"Limit = 1", "Limit = 2", ""},
		"another function is removed":     {"func Parse()", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var want []string
			if test.want != "" {
				want = []string{module + test.want}
			}
			if got := breaks([]string{module + "a"}, old, edited(test.from, test.to)); !slices.Equal(got, want) {
				t.Errorf("breaks = %q, want %q", got, want)
			}
		})
	}
}
