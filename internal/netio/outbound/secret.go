package outbound

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
)

// A Secret is given as text under a key of the configuration, or as a file under
// that key with _file. Its errors begin with the key, and never quote the secret.
//
// A text is sent as it is written, wherever the protocol can carry it. A file is
// read by [ReadSecret] at each use, so that it can be renewed. Once a secret has been
// read, [Redact] hides it.
type Secret struct {
	key, text, file string
	inHeader        bool
}

// Token returns a secret that is sent in a header, or as a bearer token. Its text
// is cleaned by [HeaderValue].
func Token(key, text, file string) Secret { return Secret{key, text, file, true} }

// Password returns a secret that may have any character. Even a final line break
// is a part of it, because the server may have got the same text.
func Password(key, text, file string) Secret { return Secret{key, text, file, false} }

// Given reports whether there is a text or a file.
func (s Secret) Given() bool { return s.text != "" || s.file != "" }

// Get returns the secret, or "" if none is given.
func (s Secret) Get() (string, error) {
	switch {
	case s.file != "" && s.text != "":
		return "", fmt.Errorf("%s_file: given beside %s; one of them expected", s.key, s.key[strings.LastIndexByte(s.key, '.')+1:])
	case s.file != "":
		text, err := ReadSecret(s.file)
		if err != nil {
			return "", fmt.Errorf("%s_file: %w", s.key, err)
		}
		return text, nil
	case !s.inHeader:
		remember(s.text)
		return s.text, nil
	}
	text, ok := HeaderValue(s.text)
	if !ok {
		return "", fmt.Errorf("%s: one line expected, without control characters", s.key)
	}
	remember(text)
	return text, nil
}

// remember adds secrets of the configuration. Each is its own source, because it stays
// in use however many others follow.
func remember(secrets ...string) {
	for _, secret := range secrets {
		process.Remember("text "+secret, secret)
	}
}

// Check returns the error of [Secret.Get].
func (s Secret) Check() error {
	_, err := s.Get()
	return err
}

// CheckLogin returns the mistakes in a user and a password that need each other.
func CheckLogin(username string, password Secret) error {
	switch {
	case username == "" && password.Given():
		return errors.Join(errors.New("username: missing; a password needs its user"), password.Check())
	case username != "" && !password.Given():
		return fmt.Errorf("%s: missing; the user %q needs one, here or in %[1]s_file", password.key, username)
	}
	return password.Check()
}

// A Renewed is a secret that each request needs. While its file cannot be read,
// the last secret stays in use, because somebody may just be replacing the file.
// It is safe for concurrent use.
type Renewed struct {
	secret Secret
	log    *slog.Logger
	last   atomic.Pointer[string]
	lost   atomic.Bool // the last attempt to read the file failed
}

// Renewed reads the secret for the first time. log hears when the secret changes,
// and when its file can no longer be read.
func (s Secret) Renewed(log *slog.Logger) (*Renewed, error) {
	text, err := s.Get()
	if err != nil {
		return nil, err
	}
	r := &Renewed{secret: s, log: log}
	r.last.Store(&text)
	return r, nil
}

// Get returns the current secret, or else the last one.
func (r *Renewed) Get() string {
	if r.secret.file == "" {
		return r.Last()
	}
	text, err := r.secret.Get()
	lost := r.lost.Swap(err != nil)
	if err != nil {
		if !lost {
			r.log.Warn(r.secret.key+" not renewed", "error", err)
		}
		return r.Last()
	}
	if *r.last.Swap(&text) != text {
		r.log.Info(r.secret.key + " renewed")
	}
	return text
}

// Last returns the secret that was read last.
func (r *Renewed) Last() string { return *r.last.Load() }
