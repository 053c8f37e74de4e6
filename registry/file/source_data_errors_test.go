package file_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/file"
)

// nameOnly reports whether an error is a failure of a single name.
func nameOnly(err error) bool {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	return ok && up.NameOnly && !errors.Is(err, registry.ErrNotFound)
}

func TestABrokenFileCostsItsOwnServicesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "a.yaml"), web(1))
	write(t, filepath.Join(dir, "b.yaml"), named("db"))
	s := source(t, dir)
	p := watch(t, s)
	p.until(t, "db:80 web:1")
	replace(t, filepath.Join(dir, "b.yaml"), []byte("services: ["))
	testkit.Eventually(t, "db", func() error {
		if _, err := s.Lookup(t.Context(), "db", nil); !nameOnly(err) || !strings.Contains(err.Error(), "b.yaml") {
			return fmt.Errorf("%v, want a failure of its own that names the file", err)
		}
		return nil
	})
	replace(t, filepath.Join(dir, "a.yaml"), web(2))
	p.until(t, "db:80 web:2")
	if _, err := s.Lookup(t.Context(), "none", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("a name that was in no file: %v", err)
	}
	if names, err := s.List(t.Context()); err != nil || !slices.Equal(names, []string{"db", "web"}) {
		t.Errorf("list: %q, %v", names, err)
	}

	again := source(t, dir) // a new source cannot know what was in b.yaml
	if rec, err := again.Lookup(t.Context(), "web", nil); err != nil || rec.Instances[0].Main().Port != 2 {
		t.Errorf("after a restart: %v, %v", rec, err)
	}
	if _, err := again.Lookup(t.Context(), "db", nil); !nameOnly(err) {
		t.Errorf("after a restart db is %v", err)
	}
	if names, err := again.List(t.Context()); !errors.Is(err, registry.ErrIncomplete) || !slices.Equal(names, []string{"web"}) {
		t.Errorf("after a restart the list is %q, %v", names, err)
	}
	replace(t, filepath.Join(dir, "b.yaml"), named("cart"))
	p.until(t, "cart:80 web:2")
}

func TestAMissingPathCostsItsOwnServicesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a, b := filepath.Join(dir, "a.yaml"), filepath.Join(dir, "more")
	write(t, a, web(1))
	if err := os.Mkdir(b, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(b, "b.yaml"), named("db"))
	s := source(t, a, b)
	if _, err := s.Lookup(t.Context(), "db", nil); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(b); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Lookup(t.Context(), "db", nil); !nameOnly(err) {
		t.Errorf("db, whose directory is missing: %v", err)
	}
	if _, err := s.Lookup(t.Context(), "web", nil); err != nil {
		t.Errorf("web: %v", err)
	}
}

// The file is valid YAML after most of its lines, so a reader may take a part
// of it for the whole.
func TestAScriptThatWritesInPlaceTakesNothingAway(t *testing.T) { synctest.Test(t, writeLineByLine) }

func writeLineByLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "services.yaml")
	const services = 12
	var lines []string
	for i := range services {
		lines = append(lines, fmt.Sprintf("  - {name: s%02d, instances: [{address: 10.0.0.1, port: %d}]}\n", i, 80+i))
	}
	write(t, path, []byte("services:\n"+strings.Join(lines, "")))
	s := source(t, path)
	last := fmt.Sprintf("s%02d", services-1)
	if _, err := s.Lookup(t.Context(), last, nil); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	gone := func() bool {
		_, err := s.Lookup(t.Context(), last, nil)
		return errors.Is(err, registry.ErrNotFound)
	}
	for _, line := range append([]string{"services:\n"}, lines[:services-1]...) {
		if _, err := f.WriteString(line); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, time.Time{}, time.Now()); err != nil { // the kernel does not know the simulated time
			t.Fatal(err)
		}
		for end := time.Now().Add(120 * time.Millisecond); time.Now().Before(end); time.Sleep(5 * time.Millisecond) { // longer than the time for which a file must stay unchanged
			if gone() {
				t.Fatalf("%s is gone after %q", last, line)
			}
		}
	}
	testkit.Until(t, last+" is believed to be gone", gone)
}

func TestGroupsAreNamedByLabelOptionOrFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "node.yml"), []byte("- targets: ['10.0.0.1:9100']\n  labels: {env: prod}\n- targets: ['10.0.0.2:1']\n  labels: {job: db}\n"))
	for service, want := range map[string]string{"": "db node", "hosts": "db hosts"} {
		s, err := file.New(file.Options{Path: registry.Strings{dir}, Service: service, Name: "files"})
		if err != nil {
			t.Fatal(err)
		}
		if names, err := s.List(t.Context()); err != nil || strings.Join(names, " ") != want {
			t.Errorf("service %q: %q, %v, want %q", service, names, err, want)
		}
	}
}

func TestASwappedLinkAboveTheFileIsSeen(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i, release := range []string{"v1", "v2"} {
		if err := os.Mkdir(filepath.Join(dir, release), 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, release, "s.yaml"), web(i+1))
	}
	link := func(release string) {
		if err := errors.Join(os.Symlink(release, filepath.Join(dir, "next")), os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, "current"))); err != nil {
			t.Fatal(err)
		}
	}
	link("v1")
	p := watch(t, source(t, filepath.Join(dir, "current", "s.yaml")))
	p.until(t, "web:1")
	link("v2")
	p.until(t, "web:2")
}

func TestFilesAreFoundByAnyEndingAndDepth(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "sub", "sub"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "a.yaml"), named("a"))
	write(t, filepath.Join(dir, "B.YAML"), named("b"))
	write(t, filepath.Join(dir, "sub", "sub", "c.yaml"), named("c"))
	for pattern, want := range map[string]string{"": "a b", "**/*.yaml": "a c"} {
		if names, err := source(t, filepath.Join(dir, pattern)).List(t.Context()); err != nil || strings.Join(names, " ") != want {
			t.Errorf("%q: %q, %v, want %q", pattern, names, err, want)
		}
	}
	p := watch(t, source(t, filepath.Join(dir, "**", "*.yaml")))
	p.until(t, "a:80 c:80")
	write(t, filepath.Join(dir, "sub", "d.yaml"), named("d"))
	p.until(t, "a:80 c:80 d:80")
}

func TestDataErrorsAloneAreAChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := source(t, dir)
	var p *ports
	have := map[string]*registry.Record{}
	for i, row := range []struct {
		instance, target string // beside the one that can be read
		dataErrors       int
	}{
		{"", "", 0},
		{", {address: '10.0.9.3,10.0.9.4', port: 80}", ", '10.0.9.3:808080'", 1},
		{", {address: '10.0.9.3,10.0.9.5', port: 80}", ", '10.0.9.3:808081'", 1},
		{"", "", 0},
	} {
		replace(t, filepath.Join(dir, "a.yaml"), fmt.Appendf(nil, "services: [{name: web, instances: [{address: 10.0.9.1, port: 80}%s]}]", row.instance))
		replace(t, filepath.Join(dir, "b.yaml"), fmt.Appendf(nil, "- {targets: ['10.0.9.2:80'%s], labels: {job: db}}", row.target))
		if p == nil {
			p = watch(t, s)
		}
		for _, name := range []string{"db", "web"} {
			rec, err := s.Lookup(t.Context(), name, have[name])
			if err != nil || len(rec.Instances) != 1 || len(rec.DataErrors) != row.dataErrors {
				t.Fatalf("%s%s: %+v, %v; want one instance and %d data errors", name, row.instance, rec, err, row.dataErrors)
			}
			have[name] = rec
			p.tells(t, name+":80", i+1)
		}
	}
}

// tells waits until the watch has told so many times of a service.
func (p *ports) tells(t *testing.T, service string, times int) {
	t.Helper()
	testkit.Until(t, fmt.Sprintf("the watch tells %d times of %s", times, service), func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		told := 0
		for _, said := range p.log {
			if said == service {
				told++
			}
		}
		return told >= times
	})
}

func TestAFileWhoseRecordsLoseTheirNamesRemovesNothing(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a.yaml")
	write(t, path, web(1))
	s := source(t, path)
	watch(t, s).until(t, "web:1")
	replace(t, path, []byte("services: [{title: web}]"))
	testkit.Eventually(t, "web", func() error {
		if _, err := s.Lookup(t.Context(), "web", nil); err == nil || !strings.Contains(err.Error(), "no record has a usable name") {
			return fmt.Errorf("%v, want a failure", err)
		}
		return nil
	})
}
