package config

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheFlagsOfAnOriginSetItsKeys(t *testing.T) {
	t.Setenv("OF_THE_NODE", "the-nodes-secret")
	clients := filepath.Join(t.TempDir(), "ci.token")
	testkit.WriteFile(t, clients, "the-clients-secret\r\n")
	flags := Origin{Address: "https://127.0.0.1:1", Profile: "pip", Credentials: "private", Hosts: []string{"https://a.example", "https://b.example"},
		Headers: []string{"x-api-key: ${env.OF_THE_NODE}", "X-Team:a, b"}, ClientTokenFile: clients}
	cfg, _, err := Source{Origin: flags, Sets: []string{"registries.origin.stale_if_error=1h"}}.Load()
	if err != nil {
		t.Fatal(err)
	}
	o := cfg.Registries[0].Mirror()
	if got := fmt.Sprintln(o.Hosts, o.Headers, o.Credentials, o.Forward, o.RequireToken, cfg.Registries[0].StaleIfError); got !=
		"[https://a.example https://b.example] map[X-Api-Key:${env.OF_THE_NODE} X-Team:a, b] private [Accept* Content-* Date] true 1h0m0s\n" {
		t.Error(got)
	}
	if got, want := fmt.Sprint(cfg.HTTP.Tokens), fmt.Sprintf("[{clients %x [read] [] [origin]}]", sha256.Sum256([]byte("the-clients-secret"))); got != want {
		t.Errorf("the tokens are %s, want %s", got, want)
	}
}

func TestTheFlagForATrustedProxyAddsToTheList(t *testing.T) {
	flags := Origin{Address: "https://127.0.0.1:1", TrustedProxies: []string{"10.1.0.0/16"}}
	cfg, _, err := Source{Origin: flags, Sets: []string{"http.trusted_proxies=[10.0.0.1]"}}.Load()
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(cfg.HTTP.TrustedProxies); got != "[10.0.0.1 10.1.0.0/16]" {
		t.Error(got)
	}
}

func TestAWrongFlagOfAnOriginSaysWhatWouldBeRightAndShowsNoSecret(t *testing.T) {
	t.Setenv("OF_THE_NODE", "hunter2")
	for want, flags := range map[string]Origin{
		"--profile: registries[0].profile: \"pypi\": one of api, apt, ": {Profile: "pypi"},
		"or give --client-token-file":                                   {TokenFile: "${env.OF_THE_NODE}"},
		"the path of a file expected":                                   {ClientTokenFile: "hunter2"},
		"${env.NAME} or ${file.PATH} expected":                          {Headers: []string{"Authorization: Bearer hunter2"}},
		"a name, a colon and a value expected":                          {Headers: []string{"hunter2"}},
		`--trusted-proxy: "lb": an address or a network`:                {TrustedProxies: []string{"lb"}},
		"A is given twice":                                              {Headers: []string{"a: hunter2", "A: 2"}},
		"--hosts: registries[0].hosts[0]":                               {Hosts: []string{"files.example"}},
	} {
		flags.Address = "https://127.0.0.1:1"
		if _, _, err := (Source{Origin: flags}).Load(); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v, want %q", flags, err, want)
		}
	}
}
