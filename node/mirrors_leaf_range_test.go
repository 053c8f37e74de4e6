package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestALeafAnswersRanges(t *testing.T) {
	t.Parallel()
	text := "begin" + strings.Repeat("-", 100_000) + "end"
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		switch {
		case r.Header["Range"] != nil, r.URL.Path == "/file":
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
		case r.URL.Path == "/huge":
			w.WriteHeader(http.StatusBadRequest)
		default: // it stalls, with or without a length
			if r.URL.Path == "/slow" {
				w.Header().Set("Content-Length", fmt.Sprint(len(text)))
			}
			io.WriteString(w, text[:10])
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	ca, token := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token")
	cert := ca.Issue(t, "node")
	testkit.WriteFile(t, token, "the-token-of-leaves")
	hub := openFleetNode(t, "hub", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}
registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0"}]
`, sha256.Sum256([]byte("the-token-of-leaves")), testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile, origin.URL))
	for name, address := range map[string]string{"shop": origin.URL, "kiosk": ""} {
		leaf := openFleetNode(t, name, fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: api, listen: "127.0.0.1:0", address: %q}]
`, hub.Addrs().Peer, token, ca.CertFile, address))
		testkit.Until(t, "a synced leaf", func() bool { return leaf.Status().Ready && leaf.synced() })
		leaf.willAnswer(t, "200 "+text, "GET /file?ready")
		for range 2 {
			got, _ := exchange(leaf.Status().Mirrors[0].Listen, "GET /file?"+name, "Range", "bytes=0-4,-3")
			if !strings.HasPrefix(got, "206") || !strings.Contains(got, "\nbegin\r\n") || !strings.Contains(got, "\nend\r\n") {
				t.Errorf("%s: %.400q", name, got)
			}
		}
		for _, path := range []string{"/huge", "/slow", "/chunked"} {
			leaf.mustAnswer(t, "206 end", "GET "+path+"?"+name, "Range", "bytes=100005-")
		}
	}
}
