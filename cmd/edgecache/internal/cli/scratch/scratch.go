// Package scratch finds a place for the files that a command needs only while it runs.
package scratch

import (
	"fmt"
	"os"
)

// Dir makes a folder, which the caller removes. A container with a read-only root often has no
// temporary folder, but a volume as its working directory.
func Dir(prefix string) (string, error) {
	dir, err := os.MkdirTemp("", prefix)
	if err == nil {
		return dir, nil
	}
	if here, err := os.Getwd(); err == nil {
		if dir, err := os.MkdirTemp(here, "."+prefix); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%w; a folder that can be written expected, in TMPDIR or as the working directory", err)
}
