//go:build unix

package node

import (
	"golang.org/x/sys/unix"
)

func setUmask(mask int) { unix.Umask(mask) }
