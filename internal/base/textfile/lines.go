package textfile

import (
	"bytes"
	"iter"
)

// A Line is a line that is not blank, without the spaces around it.
type Line struct {
	Number int
	Text   string
}

// EachLine yields the lines of a text that are not blank. Only a line feed ends
// a line; see [LineFeeds].
func EachLine(text []byte) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		number := 0
		for line := range bytes.Lines(text) {
			number++
			if line = bytes.TrimSpace(line); len(line) > 0 && !yield(Line{number, string(line)}) {
				return
			}
		}
	}
}

// LineFeeds returns a text in which a line feed stands for each line end of
// Windows (CR LF) and of old Macs (CR). [Read] leaves them as they are, because
// signatures and keys depend on each byte.
func LineFeeds(text []byte) []byte {
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}
