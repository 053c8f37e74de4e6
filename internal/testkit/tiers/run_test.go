package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/edgecache/edgecache/internal/base/seeded"
)

// The events come from the real go command, so the test notices if their form changes.
func TestARunPrintsWhatGoTestWouldAndKeepsAllEvents(t *testing.T) {
	const head = "package p\nimport \"testing\"\n"
	module := fstest.MapFS{
		"go.mod": {Data: []byte("module m\ngo 1.26\n")},
		"good/x_test.go": {Data: []byte(head + `func TestGood(t *testing.T) { t.Log("unseen") }
func TestSkipped(t *testing.T) { t.Skip("unseen reason") }`)},
		"bad/x_test.go": {Data: []byte(head + `func TestFine(t *testing.T) { t.Log("unseen") }
func TestBad(t *testing.T) { t.Run("part", func(t *testing.T) { t.Error("the failure") }) }
func TestCrash(t *testing.T) { t.Log("last words"); go panic("the crash"); select {} }`)},
		"broken/x_test.go": {Data: []byte(head + "func TestBroken(t *testing.T) { unknown() }")},
	}
	dir, kept := t.TempDir(), t.TempDir()
	if err := os.CopyFS(dir, module); err != nil {
		t.Fatal(err)
	}
	t.Setenv(seeded.Variable, "7")
	var out strings.Builder
	err := run(&out, filepath.Join(kept, "test"), []string{"go", "test", "-C", dir, "-json", "-vet=off", "./..."})
	if _, ok := errors.AsType[*exec.ExitError](err); !ok {
		t.Errorf("the run ended with %v, and not with the failure of go test", err)
	}
	for _, want := range []string{"ok  \tm/good\t", "--- FAIL: TestBad/part", "the failure", "last words", "the crash", "FAIL\tm/bad\t", "undefined: unknown", "FAIL\tm/broken", "EDGECACHE_TEST_SEED=7"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
	if strings.Contains(out.String(), "unseen") {
		t.Errorf("the output has that of tests which did not fail:\n%s", &out)
	}

	out.Reset()
	err = check(&out, module, "bad TestCrash crashes", []string{kept})
	_, named, _ := strings.Cut(out.String(), "in no tier: ")
	if err == nil || named != "m/broken TestBroken: never started\nin no tier: m/good TestSkipped: x_test.go:4: unseen reason\n" {
		t.Errorf("the check says %v:\n%s", err, &out)
	}
}
