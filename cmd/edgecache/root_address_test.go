package main

import (
	"bytes"
	"context"
	"crypto/x509"
	"io"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

// TestATokenDoesNotLeaveTheMachineUnencrypted checks the URL that a command
// would use. The context has ended before, so the command sends nothing, and
// looks up no name.
func TestATokenDoesNotLeaveTheMachineUnencrypted(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, tc := range []struct {
		address, token string
		want           string
		warns          bool
	}{
		{"edge-1:7401", "secret", "https://edge-1:7401", false},
		{"10.0.0.1:7401", "secret", "https://10.0.0.1:7401", false},
		{"[fd00::1]:7401", "secret", "https://[fd00::1]:7401", false},
		{"http://edge-1:7401", "secret", "http://edge-1:7401", true},
		{"https://edge-1:7401", "secret", "https://edge-1:7401", false},
		{"edge-1:7401", "", "http://edge-1:7401", false},
		{"http://edge-1:7401", "", "http://edge-1:7401", false},
		{"127.0.0.1:7401", "secret", "http://127.0.0.1:7401", false},
		{"127.8.0.1:7401", "secret", "http://127.8.0.1:7401", false},
		{"[::1]:7401", "secret", "http://[::1]:7401", false},
		{"localhost:7401", "secret", "http://localhost:7401", false},
		{"127.0.0.1.example.net:7401", "secret", "https://127.0.0.1.example.net:7401", false},
	} {
		for _, command := range []string{"status", "list"} {
			t.Setenv("EDGECACHE_TOKEN", tc.token)
			t.Setenv("EDGECACHE_ADDR", tc.address)
			var errs bytes.Buffer
			run(ended, []string{command}, io.Discard, &errs)
			if !strings.Contains(errs.String(), "edgecache: "+tc.want+": context canceled") || strings.Contains(errs.String(), "unencrypted") != tc.warns {
				t.Errorf("%s of %s with token %q: %swant %s, a warning: %t", command, tc.address, tc.token, errs.String(), tc.want, tc.warns)
			}
		}
	}
}

func TestTheWrongSchemeIsNamed(t *testing.T) {
	cert, key := certificateFiles(t)
	says := func(t *testing.T, address, want string) {
		t.Helper()
		for _, args := range [][]string{{"status"}, {"watch", "web"}} {
			if code, _, errs := command(t, address, args...); code != cli.ExitFailed || !strings.Contains(errs, want) {
				t.Errorf("%q of %s = %d, %s\nwant %s", args, address, code, errs, want)
			}
		}
	}
	t.Run("a port with TLS", func(t *testing.T) {
		http := runNode(t, twoPorts, func(c *config.Config) { c.Node.DataDir, c.Admin.TLS.Cert, c.Admin.TLS.Key = "", cert, key })
		host := strings.TrimPrefix(http, "http://")
		if code, _, errs := command(t, "https://"+host, "status", "--ca", cert); code != 0 {
			t.Errorf("status over TLS = %d, %s", code, errs)
		}
		says(t, http, "speaks TLS: https://"+host+" expected")
		says(t, host, "speaks TLS: https://"+host+" expected")
		says(t, "https://"+host, "--ca names the file of the authority")
	})
	t.Run("a port without", func(t *testing.T) {
		http := runNode(t, twoPorts, func(c *config.Config) { c.Node.DataDir = "" })
		says(t, "https://"+strings.TrimPrefix(http, "http://"), "does not speak TLS; "+http)
	})
}

// certificateFiles writes a certificate for 127.0.0.1, which is also its own
// authority.
func certificateFiles(t *testing.T, change ...func(*x509.Certificate)) (cert, key string) {
	t.Helper()
	c := testkit.NewAuthority(t, "edge-1", change...)
	return c.CertFile, c.KeyFile
}
