//go:build unix

package term

import (
	"os"

	"golang.org/x/sys/unix"
)

// windowSize returns the size of a terminal, or an error if f is none.
func windowSize(f *os.File) (columns, rows int, err error) {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0, err
	}
	return int(size.Col), int(size.Row), nil
}
