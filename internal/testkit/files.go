package testkit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Files writes files to a new directory, and returns the path of the first one. DIR in a text stands
// for that directory, apart from PEM, whose random letters may spell it.
func Files(t testing.TB, nameAndText ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(nameAndText); i += 2 {
		text := nameAndText[i+1]
		if !strings.Contains(text, "-----BEGIN") {
			text = strings.ReplaceAll(text, "DIR", dir)
		}
		WriteFile(t, filepath.Join(dir, nameAndText[i]), text)
	}
	return filepath.Join(dir, nameAndText[0])
}

// WriteFile replaces a file in one step, as editors do.
func WriteFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

// CopyFile copies a file.
func CopyFile(t testing.TB, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, b, 0o644); err != nil {
		t.Fatal(err)
	}
}
