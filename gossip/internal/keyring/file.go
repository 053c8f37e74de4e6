package keyring

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/base/textfile"
)

// A keyFile is what secret_file holds.
type keyFile struct {
	comments []string // lines that begin with #
	keys     [][]byte // the one in use first
}

// readKeys reads the file, in any of the encodings that editors use.
func readKeys(path string) (f keyFile, err error) {
	if path == "" {
		return f, nil
	}
	data, err := textfile.ReadSecretBytes(path)
	if err != nil {
		return f, err
	}
	text := textfile.Decode(data)
	isText := !bytes.ContainsAny(text, "\x00\uFFFD") // the latter also matches what is not UTF-8
	if !isText {
		text = data // random bytes are good keys too, even if they begin like a byte order mark
	}
	lines := textfile.Lines(text)
	for _, line := range lines {
		if len(lines) > 1 && strings.HasPrefix(line.Text, "#") { // a single line that begins with # may well be the key
			f.comments = append(f.comments, line.Text)
			continue
		}
		err := checkKey(line.Text)
		if err == nil && isText {
			err = textfile.CheckSecret(line.Text)
		}
		if err != nil {
			return keyFile{}, fmt.Errorf("%s: line %d: %w", path, line.Number, err)
		}
		if !slices.ContainsFunc(f.keys, func(k []byte) bool { return string(k) == line.Text }) {
			f.keys = append(f.keys, []byte(line.Text))
		}
	}
	switch {
	case len(f.keys) == 0 && len(f.comments) > 0:
		return keyFile{}, fmt.Errorf("%s: no key in it: lines that begin with # are comments", path)
	case len(f.keys) == 0:
		return keyFile{}, fmt.Errorf("%s: no key in it", path)
	case len(f.keys) > transport.MaxKeys:
		return keyFile{}, fmt.Errorf("%s: %d keys, at most %d expected", path, len(f.keys), transport.MaxKeys)
	}
	return f, nil
}

// FingerprintsIn returns the fingerprints of the keys in a secret_file, the one in use
// first.
func FingerprintsIn(path string) (fingerprints []string, err error) {
	f, err := readKeys(path)
	for _, key := range f.keys {
		fingerprints = append(fingerprints, Fingerprint(key))
	}
	return fingerprints, err
}

// write replaces the file.
func (f keyFile) write(path string) error {
	var text bytes.Buffer
	for _, comment := range f.comments {
		fmt.Fprintln(&text, comment)
	}
	for _, key := range f.keys {
		text.Write(key)
		text.WriteByte('\n')
	}
	return replaceFile(path, text.Bytes())
}

// replaceFile replaces a file in one step. If path is a link, it replaces the
// file that the link leads to. Only the owner may read the new file.
func replaceFile(path string, data []byte) (err error) {
	if _, ok := textfile.Variable(path); ok {
		return fmt.Errorf("%s is a variable", path)
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	return durable.WriteFile(path, data)
}

// unchanged reports whether a file is still the one that was read.
func unchanged(was, is fs.FileInfo) bool {
	return os.SameFile(was, is) && was.ModTime().Equal(is.ModTime()) && was.Size() == is.Size()
}
