package plugincmd

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// save writes a file as editors do, by renaming a hidden one.
func save(t *testing.T, path, text string) {
	t.Helper()
	hidden := filepath.Join(filepath.Dir(path), ".saving")
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(hidden, []byte(text), 0o755), os.Rename(hidden, path)); err != nil {
		t.Fatal(err)
	}
}

func contentOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A screen has what a watch has printed.
type screen struct {
	mu   sync.Mutex // protects text
	text bytes.Buffer
}

func (s *screen) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

// shows waits for the end of the next round, whose output must contain all of want.
func (s *screen) shows(t *testing.T, want ...string) (round string) {
	t.Helper()
	const end = "Ctrl-C ends\n\n"
	testkit.Eventually(t, "the end of a round", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		before, _, ended := strings.Cut(s.text.String(), end)
		if round = before; !ended {
			return errors.New(before)
		}
		s.text.Next(len(before) + len(end))
		return nil
	})
	for _, text := range want {
		if !strings.Contains(round, text) {
			t.Fatalf("%s\nwant %s", round, text)
		}
	}
	return round
}

// watching runs a command until the test ends, and expects no error then.
func watching(t *testing.T, args ...string) *screen {
	s, done := &screen{}, make(chan error)
	cmd := Command(s, s, testVersion)
	cmd.SetArgs(args)
	ctx, interrupt := context.WithCancel(context.Background())
	go func() { done <- cmd.ExecuteContext(ctx) }()
	t.Cleanup(func() {
		interrupt()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return s
}

const (
	hostileDir   = "../../../../../plugins/testdata/hostile/"
	laxFixture   = "service: {name: web, instances: [{id: a, address: 10.0.0.1, port: 80, zone: x}, {id: b, address: 10.0.0.2, port: 80, zone: y}]}\ncases: [{name: any, zone: y, succeeds: true}]\n"
	keepsNoneNow = "changed tests/f.yaml  any\n        - keep: [\"b\",\"a\"]\n        + keep: []\n"
)

func TestAWatchComparesWithTheLastVersionThatWorked(t *testing.T) {
	zone, manifest := contentOf(t, zoneModule), contentOf(t, zoneManifest)
	traps, keepsNone := contentOf(t, hostileDir+"trap-unreachable.wasm"), contentOf(t, hostileDir+"verdict-none.wasm")
	t.Chdir(t.TempDir())
	save(t, "f.wasm", zone)
	save(t, "f.yaml", manifest)
	save(t, "tests/f.yaml", laxFixture)
	s := watching(t, "test", "--watch", "--large", "0", "f.wasm")
	s.shows(t, "ok      tests/f.yaml  1 case\n1 fixture, 1 case\n")
	save(t, "f.yaml", manifest+"# a comment\n")
	s.shows(t, "no answer has changed\n")
	save(t, "f.wasm", "broken")
	s.shows(t, "FAILED  f.wasm\n", "not a WebAssembly module")
	save(t, "f.wasm", traps)
	if round := s.shows(t, "any: trap: ", "1 of 1 fixtures failed"); strings.Contains(round, "changed") {
		t.Errorf("a failure is compared:\n%s", round)
	}
	save(t, "f.wasm", keepsNone)
	s.shows(t, keepsNoneNow)
	save(t, "tests/g.yaml", laxFixture)
	s.shows(t, "2 fixtures, 2 cases")
}

func TestAWatchBuildsWhenASourceHasChanged(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the compiler is a shell script")
	}
	bin := t.TempDir()
	save(t, filepath.Join(bin, "clang"), "#!/bin/sh\necho compiling >&2\nexec cp \"$(cat f.c)\" f.wasm\n")
	save(t, filepath.Join(bin, "zone"), contentOf(t, zoneModule))
	save(t, filepath.Join(bin, "keeps-none"), contentOf(t, hostileDir+"verdict-none.wasm"))
	t.Setenv("PATH", bin+string(filepath.ListSeparator)+os.Getenv("PATH"))
	manifest := contentOf(t, zoneManifest)
	t.Chdir(t.TempDir())
	save(t, "f.c", filepath.Join(bin, "zone"))
	save(t, "f.yaml", manifest)
	save(t, "tests/f.yaml", laxFixture)
	s := watching(t, "build", "--watch")
	s.shows(t, "compiling\n", "1 case, also with 5000 instances")
	save(t, "tests/f.yaml", laxFixture+"# a comment\n")
	if round := s.shows(t, "no answer has changed"); strings.Contains(round, "compiling") {
		t.Errorf("it builds for a fixture:\n%s", round)
	}
	save(t, "f.c", "missing")
	s.shows(t, "FAILED  .\n        C: exit status 1\n")
	save(t, "f.c", filepath.Join(bin, "keeps-none"))
	s.shows(t, keepsNoneNow)
}

func TestAWatchOutlivesABrokenScript(t *testing.T) {
	testkit.Costly(t) // it compiles the engine
	testkit.WithoutRace(t)
	const head = "/* edgecache\nname: f\nkind: filter\nmay: [drop, reorder]\n*/\nexport const filter = (all) => "
	t.Setenv(cacheVariable, t.TempDir())
	t.Chdir(t.TempDir())
	save(t, "f.js", head+"[all[1], all[0]];")
	save(t, "tests/f.yaml", laxFixture)
	if code, out, errs := plugin(t, "build"); code != 0 || !strings.HasPrefix(out, "a script needs no build") {
		t.Errorf("build: %d %s%s", code, out, errs)
	}
	s := watching(t, "test", "--watch", "f.js")
	s.shows(t, "1 case, also with 5000 instances")
	save(t, "f.js", head+"[;")
	s.shows(t, "f.js:6:", "SyntaxError")
	save(t, "f.js", head+"[ ];")
	s.shows(t, keepsNoneNow)
}
