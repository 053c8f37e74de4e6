package main

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An unpacked program is in a Debian package that a script of scripts/install has put into the user's cache directory.
type unpacked struct{ script, program string }

// find returns the package's root, and the arguments of env that run the program with the libraries beside it.
func (u unpacked) find() (root string, command []string, err error) {
	if root, err = testkit.Find(u.script); err != nil {
		return "", nil, missing(u.script, "scripts/install/"+u.script+" installs it")
	}
	var folders []string
	for _, pattern := range []string{"lib/*-linux-gnu*", "usr/lib/*-linux-gnu*", "usr/lib/" + u.script} {
		found, _ := filepath.Glob(filepath.Join(root, pattern)) // the patterns are well formed
		folders = append(folders, found...)
	}
	return root, []string{"LD_LIBRARY_PATH=" + strings.Join(folders, ":"), filepath.Join(root, u.program)}, nil
}

// version returns the first line that the program prints for a flag, or "" if it is not installed.
func (u unpacked) version(ctx context.Context, flag string) string {
	_, command, err := u.find()
	if err != nil {
		return ""
	}
	return firstLine(ctx, "env", append(command, flag)...)
}
