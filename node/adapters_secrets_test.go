package node

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// withSecret returns the keys that give a secret of this type as text, as a file,
// or both, together with those that the secret needs.
func (s sample) withSecret(key, text, file string) string {
	section, name, nested := strings.Cut(key, ".")
	if !nested {
		name = key
	}
	keys := fmt.Sprintf("%s: %q, %[1]s_file: %[3]q", name, text, file)
	switch {
	case nested:
		return fmt.Sprintf("%s: {master: main, %s}", section, keys)
	case s.typ == "kafka" && key == "token":
		return keys + ", sasl: oauthbearer"
	case s.typ == "kafka":
		return keys + ", sasl: plain, username: me"
	case key == "password":
		return keys + ", username: me"
	}
	return keys
}

func TestEverySecretOfEveryTypeIsCheckedAlike(t *testing.T) {
	checked := 0
	eachSample(t, func(t *testing.T, s sample) {
		for _, key := range s.keys {
			if slices.Contains(s.keys, key+"_file") {
				checked++
				checkSecret(t, s, key)
			}
		}
	})
	if checked < 12 {
		t.Errorf("only %d secrets were found", checked)
	}
}

func checkSecret(t *testing.T, s sample, key string) {
	lineBreak, controls := "its final line break is sent", ""
	if key == "token" && s.typ != "nats" {
		lineBreak, controls = "", "one line expected"
	}
	for _, c := range []struct{ text, file, warning, mistake string }{
		{text: "s3cret"},
		{text: "s3cret\n", warning: lineBreak},
		{text: "s3cret\nmore", mistake: controls},
		{text: "s3cret", file: "doc.go", mistake: "one of them expected"},
		{file: "s3cret", mistake: "the path of a file expected"},
	} {
		_, warnings, err := s.parse("127.0.0.1:1", s.withSecret(key, c.text, c.file))
		warnings = slices.DeleteFunc(warnings, func(w string) bool { return !strings.Contains(w, "[0]."+key+": ") })
		said := fmt.Sprint(warnings, err)
		if (err != nil) != (c.mistake != "") || (len(warnings) > 0) != (c.warning != "") ||
			!strings.Contains(said, c.warning+c.mistake) || strings.Contains(said, "s3cret") {
			t.Errorf("%s with %+v: got %s", key, c, said)
		}
	}
}

func TestNoTypeSendsTheLineBreakOfATokenOrAHeader(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	eachSample(t, func(t *testing.T, s sample) {
		for key, keys := range map[string]string{"token": `token: "s3cret\n"`, "headers": `headers: {X-Key: "s3cret\n"}`} {
			if s.list == "feeds" || !slices.Contains(s.keys, key) {
				continue // feeds do not speak HTTP
			}
			var arrived atomic.Bool
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.Contains(fmt.Sprint(r.Header), "s3cret]") {
					arrived.Store(true)
				}
				w.WriteHeader(http.StatusServiceUnavailable)
			}))
			server.TLS = &tls.Config{Certificates: []tls.Certificate{ca.TLS}}
			server.Config.ErrorLog = log.New(io.Discard, "", 0) // the end of the test may cut a handshake short
			server.StartTLS()
			t.Cleanup(server.Close)
			s.keepAsking(t, server.Listener.Addr().String(), fmt.Sprintf("%s, tls: {ca: %q}", keys, ca.CertFile))
			testkit.Until(t, key+" arrives", arrived.Load)
		}
	})
}
