package login

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// read returns the keys of a source that needs no request.
func (o SigV4) read() (*credential, error) {
	switch o.source() {
	case fromEnvironment:
		return keysIn("credentials: the environment", os.Getenv, "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
	case fromSharedFile:
		return o.readProfile()
	}
	var c credential
	var errs [3]error
	c.id, errs[0] = readFile("access_key_id_file", o.AccessKeyIDFile)
	c.secret, errs[1] = readFile("secret_access_key_file", o.SecretAccessKeyFile)
	if o.SessionTokenFile != "" {
		c.token, errs[2] = readFile("session_token_file", o.SessionTokenFile)
	}
	return &c, errors.Join(errs[:]...)
}

// keysIn returns the keys that a place has under these names.
func keysIn(place string, value func(name string) string, id, secret, token string) (*credential, error) {
	c := &credential{id: strings.TrimSpace(value(id)), secret: strings.TrimSpace(value(secret)), token: strings.TrimSpace(value(token))}
	if c.id == "" || c.secret == "" {
		return nil, fmt.Errorf("%s lacks %s or %s", place, id, secret)
	}
	return c, nil
}

// readProfile reads the keys of a profile in the shared file of AWS's tools. The SDK's
// reader would miss them in a file with a byte order mark or in UTF-16, as Windows writes it.
func (o SigV4) readProfile() (*credential, error) {
	path, profile := cmp.Or(o.SharedFile, os.Getenv("AWS_SHARED_CREDENTIALS_FILE")), cmp.Or(o.Profile, os.Getenv("AWS_PROFILE"), "default")
	if path == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, fmt.Errorf("shared_file: missing, and %w", err)
		}
		path = filepath.Join(home, ".aws", "credentials")
	}
	text, err := textfile.ReadSecretText(path)
	if err != nil {
		return nil, fmt.Errorf("shared_file: %w", err)
	}
	values, section := map[string]string{}, ""
	for line := range strings.Lines(string(textfile.LineFeeds(text))) {
		if at := strings.IndexAny(line, "#;"); at >= 0 { // no key has these characters
			line = line[:at]
		}
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "["); ok {
			section = strings.TrimSpace(strings.TrimSuffix(name, "]"))
		} else if key, value, ok := strings.Cut(line, "="); ok && section == profile {
			values[strings.ToLower(strings.TrimSpace(key))] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	place := fmt.Sprintf("shared_file: profile %s of %s", profile, path)
	if values["role_arn"] != "" { // its keys would be those of another user
		return nil, fmt.Errorf("%s has role_arn; a profile with keys alone expected, and the role in assume_role", place)
	}
	return keysIn(place, func(name string) string { return values[name] }, "aws_access_key_id", "aws_secret_access_key", "aws_session_token")
}
