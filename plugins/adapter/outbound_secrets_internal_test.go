package adapter

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// These tests only build requests, and send none.
const registryOrigin, otherOrigin = "http://registry.test", "http://other.test"

func secretFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func senderWith(t *testing.T, secrets map[string]Secret) *sender {
	t.Helper()
	o := &Options{Allow: registry.Strings{registryOrigin, otherOrigin}, Secrets: secrets}
	out, err := newSender(&guest.Manifest{HTTP: []string{allowlist.Any}}, o, &guest.Stats{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// authorization returns the header that the registry would get for this value.
func (o *sender) authorization(value string) (string, error) {
	r, err := o.request("GET "+registryOrigin+"/\nAuthorization: "+value, nil)
	if err != nil {
		return "", err
	}
	return r.Header.Get("Authorization"), nil
}

func TestASecretGoesOnlyToItsOrigins(t *testing.T) {
	const text = "hunter2-hunter2"
	to, bound := registry.Strings{registryOrigin}, secretFile(t, text+"\n")
	out := senderWith(t, map[string]Secret{
		"bound":   {File: bound, To: to},
		"other":   {File: secretFile(t, text), To: registry.Strings{otherOrigin}},
		"absent":  {File: filepath.Join(t.TempDir(), "absent"), To: to},
		"unclean": {File: secretFile(t, text+"\r\nHost: evil\n"+text), To: to},
	})
	for value, want := range map[string]string{"Bearer ${secret.bound}, ${secret.bound}": "Bearer " + text + ", " + text, "${secret.bound": "${secret.bound"} {
		if got, err := out.authorization(value); got != want {
			t.Errorf("%s: %q, %v", value, got, err)
		}
	}
	for value, want := range map[string]string{
		"${secret.other}":   "secret other is not for " + registryOrigin,
		"${secret.none}":    `there is no secret "none"`,
		"${secret.}":        `there is no secret ""`,
		"${secret.absent}":  "secret absent: open ",
		"${secret.unclean}": "secret unclean: ",
	} {
		_, err := out.authorization(value)
		if e, ok := errors.AsType[*httpError](err); !ok || e.code != guest.CodeDenied || !strings.Contains(e.Error(), want) || strings.Contains(e.Error(), text) {
			t.Errorf("%s: %v, want %s", value, err, want)
		}
	}
	if err := os.WriteFile(bound, []byte("renewed"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := out.authorization("${secret.bound}"); got != "renewed" {
		t.Errorf("after the file has changed: %q, %v", got, err)
	}
}

func TestTheHintForASecretWorksAsItIs(t *testing.T) {
	_, err := senderWith(t, nil).authorization("${secret.NOMAD}")
	if err == nil {
		t.Fatal("a secret that is not configured is accepted")
	}
	_, hint, _ := strings.Cut(err.Error(), `there is no secret "NOMAD": `)
	hint, _, _ = strings.Cut(hint, " would give one")
	var pasted struct {
		Secrets map[string]Secret `yaml:"secrets"`
	}
	if err := strictyaml.Unmarshal([]byte(strings.Replace(hint, "/path/of/its/file", secretFile(t, "hunter2"), 1)), &pasted); err != nil {
		t.Fatalf("%s: %v", hint, err)
	}
	if got, err := senderWith(t, pasted.Secrets).authorization("${secret.NOMAD}"); got != "hunter2" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestAPlaceholderOutsideOfAHeaderIsRefused(t *testing.T) {
	node := senderWith(t, map[string]Secret{"S": {File: secretFile(t, "hunter2")}})
	for who, out := range map[string]*sender{"a node": node, "a fixture": {}} {
		for _, c := range []struct{ path, body string }{
			{"/?key=${secret.S}", ""}, {"/${secret.S}/web", ""},
			{"/", `{"password":"${secret.S}"}`}, {"/", "client_secret=%24%7Bsecret.S%7D"},
		} {
			if _, err := out.request("POST "+registryOrigin+c.path, []byte(c.body)); !errors.Is(err, errOutsideHeader) {
				t.Errorf("%s, %v: %v", who, c, err)
			}
		}
		if _, err := out.request("POST "+registryOrigin+"/secret.json", []byte(`{"secret.name":"${name} {secret.name}"}`)); err != nil {
			t.Errorf("%s, without a placeholder: %v", who, err)
		}
	}
}
