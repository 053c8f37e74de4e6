// Package textfile reads files that people write, in whatever form their editor
// saves them: in UTF-8, or in UTF-16 with a byte order mark, and with the
// line ends of any system. It also reads secrets and PEM files, and hides
// credentials in texts.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxBytes bounds the size of a file. Nobody writes larger ones by hand.
const MaxBytes = 64 << 20

// Read returns the text of a file, in UTF-8 and without a byte order mark. Its
// errors name the file.
func Read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var all bytes.Buffer
	if info.Size() <= MaxBytes { // a pipe has no size, and a file may grow, so the reader has a limit too
		all.Grow(int(info.Size()) + bytes.MinRead)
		if _, err := all.ReadFrom(io.LimitReader(f, MaxBytes+1)); err != nil {
			return nil, err
		}
	}
	if info.Size() > MaxBytes || all.Len() > MaxBytes {
		return nil, fmt.Errorf("%s: more than %d MiB", path, MaxBytes>>20)
	}
	text, number := Decode(all.Bytes()), 0
	for line := range bytes.Lines(text) { // parsers would replace such bytes, and so change a name in silence
		if number++; !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return nil, fmt.Errorf("%s: line %d: not a text in UTF-8; save the file as UTF-8", path, number)
		}
	}
	return text, nil
}

// Decode removes a byte order mark, and converts to UTF-8 what the mark declares as UTF-16.
// It leaves all other bytes as they are.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // it replaces a broken character, and never fails
	return text
}
