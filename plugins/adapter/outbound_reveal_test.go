package adapter_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func loginOptions() adapter.Options {
	o := echoOptions("http://127.0.0.1:1") // the guest sends no requests
	o.Plugin = strings.Replace(o.Plugin, "echo.wasm", "login.wasm", 1)
	return o
}

func TestAGuestReadsOnlyRevealedSecretsAndCannotRepeatThem(t *testing.T) {
	t.Parallel()
	o, log := loginOptions(), &strings.Builder{}
	file := writing(t, "open", "first-secret\n")
	o.Allow = append(o.Allow, "http://127.0.0.1:2")
	o.Secrets = map[string]adapter.Secret{
		"open": {File: file, Reveal: true}, "lost": {File: file + ".lost", Reveal: true}, "closed": {File: file, To: o.Allow},
	}
	o.Logger = lineLog(log)
	a := openEcho(t, o, plugins.HostOptions{Logger: o.Logger})
	for _, secret := range []string{"first-secret", "second-secret"} {
		if got := pairOf(t, a, "open", "s"); got != secret {
			t.Errorf("%q, want %s", got, secret)
		}
		fails(t, a, "!open", "guest", "UNAVAILABLE: ***")
		if !strings.Contains(log.String(), "plugin: ***") || strings.Contains(log.String(), secret) {
			t.Errorf("the log: %s", log)
		}
		if err := os.WriteFile(file, []byte("second-secret"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	fails(t, a, "closed", "guest", "secret closed is not revealed: reveal: true")
	fails(t, a, "lost", "guest", "secret lost: open ")
	if _, err := a.Lookup(t.Context(), "none", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("%v, want the code -1", err)
	}
}

func TestARecordingHasAPlaceholderForARevealedSecret(t *testing.T) {
	t.Parallel()
	o := loginOptions()
	o.Secrets = map[string]adapter.Secret{"open": {File: writing(t, "open", "third-secret"), Reveal: true}}
	m, err := guest.Load(o.Plugin, "", "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := adapter.Record(t.Context(), m, o, []adapter.Case{{Name: "a", Lookup: "open"}, {Name: "b", Lookup: "!open"}}, lineLog(&strings.Builder{}))
	if err != nil {
		t.Fatal(err)
	}
	path := t.TempDir() + "/f.yaml"
	if err := f.Write(path); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(path); err != nil || strings.Contains(string(text), "third-secret") {
		t.Errorf("%s, %v", text, err)
	}
	if f, err = adapter.ReadFixture(path); err != nil {
		t.Fatal(err)
	}
	for _, err := range f.Run(m, lineLog(&strings.Builder{})) {
		t.Error(err)
	}
}
