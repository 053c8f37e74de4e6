// Package textfile reads files that people write, in whatever form their editor
// saves them: in UTF-8 or UTF-16, with or without a byte order mark, with the
// line ends of any system. It also reads secrets and PEM files, and hides
// credentials in texts.
package textfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf16"
	"unicode/utf8"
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
	data, err := Decode(all.Bytes())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return data, nil
}

const (
	markUTF8    = "\xef\xbb\xbf"
	magicGzip   = "\x1f\x8b"
	magicZip    = "PK\x03\x04"
	magicZstd   = "\x28\xb5\x2f\xfd"
	replacement = "\uFFFD"
)

// Decode returns a text in UTF-8, without a byte order mark. If data is not a
// text, the error says what it is instead.
func Decode(data []byte) ([]byte, error) {
	for magic, name := range map[string]string{magicGzip: "gzip", magicZip: "zip", magicZstd: "zstd"} {
		if bytes.HasPrefix(data, []byte(magic)) {
			return nil, fmt.Errorf("compressed with %s; a text expected", name)
		}
	}
	if order := utf16Order(data); order != nil {
		return decodeUTF16(data, order)
	}
	data = bytes.TrimPrefix(data, []byte(markUTF8))
	if utf8.Valid(data) {
		if at := bytes.IndexByte(data, 0); at >= 0 {
			return nil, fmt.Errorf("line %d: a zero byte; a text expected", lineOf(data, at))
		}
		return data, nil
	}
	at := firstInvalid(data)
	return nil, fmt.Errorf("line %d: the byte 0x%02X is not UTF-8; it may be Latin-1 or Windows-1252: save the file as UTF-8", lineOf(data, at), data[at])
}

// utf16Order returns the byte order of a text in UTF-16, or nil if data is
// something else. It goes by the byte order mark or, without one, by the zero
// byte in the first character: the files that are read here begin with ASCII.
func utf16Order(data []byte) binary.ByteOrder {
	if len(data) < 2 {
		return nil
	}
	switch a, b := data[0], data[1]; {
	case a == 0xff && b == 0xfe, a != 0 && b == 0:
		return binary.LittleEndian
	case a == 0xfe && b == 0xff, a == 0 && b != 0:
		return binary.BigEndian
	}
	return nil
}

func decodeUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	if len(data)%2 != 0 {
		return nil, errors.New("UTF-16 that ends within a character: the file is cut short")
	}
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	if units[0] == 0xfeff {
		units = units[1:]
	}
	text := make([]byte, 0, len(units))
	for _, r := range utf16.Decode(units) {
		if r == 0 {
			return nil, fmt.Errorf("line %d: a zero character; a text expected", lineOf(text, len(text)))
		}
		text = utf8.AppendRune(text, r)
	}
	if at := bytes.Index(text, []byte(replacement)); at >= 0 && !validUTF16(units) {
		return nil, fmt.Errorf("line %d: half a character of UTF-16", lineOf(text, at))
	}
	return text, nil
}

// validUTF16 reports whether every surrogate has its other half.
func validUTF16(units []uint16) bool {
	for i := 0; i < len(units); i++ {
		if !utf16.IsSurrogate(rune(units[i])) {
			continue
		}
		if i+1 == len(units) || utf16.DecodeRune(rune(units[i]), rune(units[i+1])) == utf8.RuneError {
			return false
		}
		i++
	}
	return true
}

func firstInvalid(data []byte) int {
	for at := 0; at < len(data); {
		r, size := utf8.DecodeRune(data[at:])
		if r == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
	return len(data)
}

func lineOf(data []byte, at int) int { return bytes.Count(data[:at], []byte("\n")) + 1 }

// Lenient is [Decode] for JSON from a server, whose parser refuses a byte order mark
// but accepts a few bytes of another encoding. It returns data itself if that is not a
// text.
func Lenient(data []byte) []byte {
	if text, err := Decode(data); err == nil {
		return text
	}
	return data
}
