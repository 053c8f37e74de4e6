package store

import (
	"bytes"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestADataDirectoryIsClosedToOtherUsers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		mode, want, parts fs.FileMode // modes of the directory before and after a start, and of store-000001 and LOCK after it
		beside            string      // what else is in the directory
	}{
		"new":                             {0, 0o700, 0, ""},
		"of an earlier version":           {0o755, 0o700, 0o700, ""},
		"of a volume":                     {0o777, 0o700, 0o700, "lost+found"},
		"with plugins":                    {0o755, 0o700, 0o700, "plugins"},
		"that a group may read":           {0o750, 0o750, 0o755, ""},
		"that a group may write":          {0o770, 0o770, 0o755, ""},
		"with something else in it":       {0o755, 0o755, 0o700, "services.yaml"},
		"of a group":                      {0o775 | fs.ModeSetgid, 0o770 | fs.ModeSetgid, 0o700, ""},
		"like /tmp":                       {0o777 | fs.ModeSticky, 0o777 | fs.ModeSticky, 0o700, ""},
		"that is closed more than needed": {0o700, 0o700, 0o755, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := Defaults()
			o.Dir = filepath.Join(t.TempDir(), "data")
			inner, lock := directoryPath(o.Dir, 1), filepath.Join(o.Dir, lockName)
			if c.mode != 0 {
				mustClose(t, mustOpen(t, o))
				for path, mode := range map[string]fs.FileMode{inner: 0o755, lock: 0o644, o.Dir: c.mode} {
					if err := os.Chmod(path, mode); err != nil {
						t.Fatal(err)
					}
				}
			}
			if c.beside != "" {
				if err := os.Mkdir(filepath.Join(o.Dir, c.beside), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			var log bytes.Buffer
			o.Logger = slog.New(slog.NewTextHandler(&log, nil))
			mustClose(t, mustOpen(t, o))
			if got := modeOf(t, o.Dir); got != c.want {
				t.Errorf("the directory has mode %s, want %s", got, c.want)
			}
			if c.mode != 0 {
				if got := modeOf(t, inner); got != c.parts {
					t.Errorf("store-000001 has mode %s, want %s", got, c.parts)
				}
				if got, want := modeOf(t, lock), c.parts&0o700&^0o100|c.parts&0o044; got != want {
					t.Errorf("LOCK has mode %s, want %s", got, want)
				}
			}
			if c.beside != "" && modeOf(t, filepath.Join(o.Dir, c.beside)) != 0o755 {
				t.Errorf("%s was changed", c.beside)
			}
			if strings.Contains(log.String(), "chmod 700") {
				t.Errorf("a warning without need: %s", &log)
			}
		})
	}
}

func TestADataDirectoryThatCannotBeClosedIsTold(t *testing.T) {
	t.Parallel()
	o := Defaults()
	o.Dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(o.Dir, "of-somebody-else"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(o.Dir, 0o777); err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	mustClose(t, mustOpen(t, o))
	if strings.Count(log.String(), "chmod 700") != 1 || modeOf(t, o.Dir) != 0o777 {
		t.Errorf("mode %s, log %s; want the mode as it was, and one warning", modeOf(t, o.Dir), &log)
	}
}

func modeOf(t *testing.T, path string) fs.FileMode {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Mode() &^ fs.ModeDir
}
