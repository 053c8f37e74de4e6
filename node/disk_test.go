package node

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFilesAreAsOpenAsTheDataDirectory(t *testing.T) {
	dir := t.TempDir()
	for mode, want := range map[os.FileMode]int{0o700: 0o077, 0o750: 0o027, 0o770: 0o007, 0o755: 0o077, 0o777: 0o077, 0o775 | os.ModeSetgid: 0o007} {
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		if got := umask(dir); got != want {
			t.Errorf("in a directory of mode %o: umask %03o, want %03o", mode, got, want)
		}
	}
	if got := umask(filepath.Join(dir, "new")); got != 0o077 {
		t.Errorf("in a directory that is to be made: umask %03o, want 077", got)
	}
}
