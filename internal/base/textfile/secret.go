package textfile

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
)

// ReadSecret returns the only secret, such as a token, in a file or a [Variable].
// It ignores blank lines and comments. Its errors never quote the text. They do
// not quote the path either if that may be the secret itself.
func ReadSecret(path string) (string, error) {
	text, err := ReadSecretText(path)
	if err != nil {
		return "", err
	}
	secret, err := ParseSecret(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return secret, nil
}

// HidePath returns the error of reading a file with a secret. It removes the
// path if somebody may have written the secret itself where its file belongs.
func HidePath(path string, err error) error {
	missing, ok := errors.AsType[*fs.PathError](err)
	if !ok || errors.Is(err, fs.ErrPermission) || filepath.IsAbs(path) || strings.HasPrefix(path, ".") {
		return err
	}
	return fmt.Errorf("open: %w; the path of a file expected, not the secret itself", missing.Err)
}

// ParseSecret does the same as [ReadSecret], for a text in UTF-8.
func ParseSecret(text []byte) (string, error) {
	lines := Lines(text)
	if len(lines) > 1 { // a single line that begins with # may well be the secret
		secrets := lines[:0]
		for _, line := range lines {
			if !strings.HasPrefix(line.Text, "#") {
				secrets = append(secrets, line)
			}
		}
		lines = secrets
	}
	if len(lines) != 1 {
		return "", fmt.Errorf("%d lines with a secret, one expected", len(lines))
	}
	if err := CheckSecret(lines[0].Text); err != nil {
		return "", fmt.Errorf("line %d: %w", lines[0].Number, err)
	}
	return lines[0].Text, nil
}

// Lines returns the lines of a text that are not blank.
func Lines(text []byte) []Line { return slices.Collect(EachLine(text)) }

// CheckSecret returns an error if a secret contains characters that nobody can
// see. What looks like the secret would then be something else.
func CheckSecret(secret string) error {
	column := 0
	for _, r := range secret {
		column++
		if !unicode.IsPrint(r) {
			return fmt.Errorf("character %d is invisible (%U); copy the secret without it", column, r)
		}
	}
	return nil
}
