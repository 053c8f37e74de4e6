package outbound_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestASecretIsSentAsWrittenWhereItsProtocolCanCarryIt(t *testing.T) {
	const refused = "key: one line expected, without control characters"
	for text, token := range map[string]string{
		"": "", "abc": "abc", " a\tb ä ": " a\tb ä ", "abc\n": "abc", "abc\r\n": "abc", "abc\n\n": "abc",
		"\n": refused, "\nabc": refused, "a\nb": refused, "a\x00": refused, "a\x7f": refused,
	} {
		got, err := outbound.Token("key", text, "").Get()
		if err != nil {
			got = err.Error()
		}
		if got != token {
			t.Errorf("the token %q: got %q, want %q", text, got, token)
		}
		if got, err := outbound.Password("key", text, "").Get(); got != text || err != nil {
			t.Errorf("the password %q: got %q, %v", text, got, err)
		}
	}
}

func TestASecretInAFile(t *testing.T) {
	dir := t.TempDir()
	good, two := write(t, filepath.Join(dir, "good"), "# ours\r\nabc\r\n"), write(t, filepath.Join(dir, "two"), "abc\ndef\n")
	for _, secret := range []func(key, text, file string) outbound.Secret{outbound.Token, outbound.Password} {
		if got, err := secret("key", "", good).Get(); got != "abc" || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
		for want, s := range map[string]outbound.Secret{
			"a.key_file: given beside key; one of them expected":                              secret("a.key", "abc", good),
			"key_file: " + two + ": 2 lines with a secret, one expected":                      secret("key", "", two),
			"key_file: open: no such file or directory; the path of a file expected, not the": secret("key", "", "abc"),
		} {
			if err := s.Check(); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}

func TestAUserAndAPasswordNeedEachOther(t *testing.T) {
	for _, c := range []struct{ user, password, want string }{
		{"", "", "<nil>"}, {"me", "pw", "<nil>"},
		{"", "pw", "username: missing; a password needs its user"},
		{"me", "", `password: missing; the user "me" needs one, here or in password_file`},
	} {
		if got := fmt.Sprint(outbound.CheckLogin(c.user, outbound.Password("password", c.password, ""))); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestTheLastSecretStaysWhileItsFileIsBeingReplaced(t *testing.T) {
	path := write(t, filepath.Join(t.TempDir(), "token"), "first")
	var log bytes.Buffer
	r, err := outbound.Token("token", "", path).Renewed(slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range [][2]string{{"first", "first"}, {"", "first"}, {"", "first"}, {"second", "second"}, {"second", "second"}} {
		write(t, path, step[0])
		if got := r.Get(); got != step[1] || r.Last() != got {
			t.Errorf("with %q in the file: got %q, want %q", step[0], got, step[1])
		}
	}
	text := log.String()
	if strings.Count(text, "token not renewed") != 1 || strings.Count(text, "token renewed") != 1 || strings.Contains(text, "second") {
		t.Errorf("want each change once, and no secret:\n%s", text)
	}
}
