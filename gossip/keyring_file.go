package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/textfile"
)

const (
	leastKey = 16 // bytes
	mostKey  = 1 << 10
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
	data, err := os.ReadFile(path)
	if err != nil {
		return f, textfile.HidePath(path, err)
	}
	text, err := textfile.Decode(data)
	isText := err == nil
	if !isText {
		text = data // random bytes are good keys, too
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

// KeysIn returns the fingerprints of the keys in a secret_file, the one in use
// first.
func KeysIn(path string) (fingerprints []string, err error) {
	f, err := readKeys(path)
	for _, key := range f.keys {
		fingerprints = append(fingerprints, fingerprint(key))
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

// checkStep returns what is wrong with the key of a step. A key that is to be
// installed must also be such that secret_file can hold it unchanged.
func checkStep(s registry.KeyringStep, key string) error {
	err := checkKey(key)
	switch {
	case err != nil || s != registry.KeyringInstall:
		return err
	case strings.HasPrefix(key, "#"):
		return errors.New("a key that begins with #: in secret_file it would be a comment")
	}
	return textfile.CheckSecret(key)
}

// checkKey returns what is wrong with a key. The key must have no spaces around
// it.
func checkKey(key string) error {
	switch {
	case len(key) < leastKey:
		return fmt.Errorf("a key of %d characters, at least %d expected", len(key), leastKey)
	case len(key) > mostKey:
		return fmt.Errorf("a key of %d characters, at most %d expected", len(key), mostKey)
	case strings.ContainsAny(key, "\r\n"):
		return errors.New("a key is one line, this has several")
	}
	return nil
}

// replaceFile replaces a file in one step. If path is a link, it replaces the
// file that the link leads to. Only the owner may read the new file.
func replaceFile(path string, data []byte) (err error) {
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	return durable.WriteFile(path, data)
}
