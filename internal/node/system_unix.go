//go:build unix

package node

import (
	"golang.org/x/sys/unix"
)

func setUmask(mask int) { unix.Umask(mask) }

// mayWrite returns an error if this user cannot create files in a directory.
func mayWrite(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }
