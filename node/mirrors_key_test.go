package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheKeyOfMirrorsIsKeptAndNeverWeak(t *testing.T) {
	dir, logged := t.TempDir(), &testkit.Buffer{}
	log, path := slog.New(slog.NewTextHandler(logged, nil)), filepath.Join(dir, mirrorKeyFile)
	first := mirrorKey(dir, log)
	if !bytes.Equal(first, mirrorKey(dir, log)) || bytes.Equal(first, mirrorKey(t.TempDir(), log)) {
		t.Error("a directory must keep its key, and have one of its own")
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 && os.PathSeparator == '/' {
		t.Errorf("the file: %v, %v", info, err)
	}
	testkit.WriteFile(t, path, "short")
	if next := mirrorKey(dir, log); len(next) != mirrorKeySize || !bytes.Equal(next, mirrorKey(dir, log)) || logged.String() != "" {
		t.Errorf("a damaged key became %x; log: %s", next, logged)
	}
	if key := mirrorKey(filepath.Join(path, "below-a-file"), log); len(key) != mirrorKeySize || !strings.Contains(logged.String(), "will not survive") {
		t.Errorf("without a disk the key is %x; log: %s", key, logged)
	}
}
