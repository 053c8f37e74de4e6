package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAServersFilesAreReadWithOrWithoutAName(t *testing.T) {
	dir := t.TempDir()
	named, nameless := filepath.Join(dir, "cache", "named"), filepath.Join(dir, "nameless")
	err := errors.Join(os.Mkdir(filepath.Dir(named), 0o700), os.WriteFile(named, make([]byte, 100), 0o600), os.WriteFile(nameless, make([]byte, 20), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{named, nameless} {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
	}
	if err := os.Remove(nameless); err != nil {
		t.Fatal(err)
	}
	before, _ := readFiles(t.TempDir(), os.Getpid()) // the output of the test may be such a file too
	if got, err := readFiles(dir, os.Getpid()); err != nil || before < 20 || got != before+100 {
		t.Errorf("%d bytes without the directory and %d with it, %v; want 20 and 120", before, got, err)
	}
}
