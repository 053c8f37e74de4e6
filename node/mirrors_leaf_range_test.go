package node

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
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
	_, openLeaf := openParentOf(t, origin.URL, "30s")
	for name, address := range map[string]string{"shop": origin.URL, "kiosk": ""} {
		leaf := openLeaf(name, address)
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

func TestALeafThatLosesItsParentGetsTheRestOfABodyFromTheOrigin(t *testing.T) {
	t.Parallel()
	const head = 3 << 20
	text := strings.Repeat("-", head) + "end"
	for name, c := range map[string]struct {
		tag, tagOfRest string
		ignores        string // a field of the request
		whole          bool
	}{
		"same":                     {`"1"`, `"1"`, "", true},
		"same without ranges":      {`"1"`, `"1"`, "Range", true},
		"changed":                  {`"1"`, `"2"`, "", false},
		"changed without ranges":   {`"1"`, `"2"`, "Range", false},
		"changed without If-Range": {`"1"`, `"2"`, "If-Range", false},
		"weak":                     {`W/"1"`, `W/"1"`, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var begun atomic.Bool
			origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Cache-Control", "max-age=3600")
				w.Header().Set("Vary", "Accept-Language")
				if r.URL.Path != "/file" || begun.Swap(true) {
					w.Header().Set("ETag", c.tagOfRest)
					r.Header.Del(c.ignores)
					http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
					return
				}
				w.Header().Set("ETag", c.tag)
				w.Header().Set("Content-Length", fmt.Sprint(len(text)))
				io.WriteString(w, text[:head])
				w.(http.Flusher).Flush()
				<-r.Context().Done()
			}))
			parent, openLeaf := openParentOf(t, origin.URL, "3s")
			leaf := openLeaf("shop", origin.URL)
			leaf.willAnswer(t, "200 "+text, "GET /ready")

			request, _ := http.NewRequest(http.MethodGet, "http://"+leaf.Status().Mirrors[0].Listen+"/file", nil)
			request.Header.Set("Accept-Language", "de")
			resp, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if _, err := io.CopyN(io.Discard, resp.Body, head/2); err != nil {
				t.Fatal(err)
			}
			parent.Close()
			rest, err := io.ReadAll(resp.Body)
			if whole := string(rest) == text[head/2:]; whole != c.whole || whole != (err == nil) {
				t.Errorf("%d more bytes, and the error %v", len(rest), err)
			}
		})
	}
}

// openParentOf opens a member with a mirror of an origin, and returns how to open its leaves.
func openParentOf(t *testing.T, origin, timeout string) (hub fleetNode, openLeaf func(name, address string) fleetNode) {
	ca, token := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token")
	cert := ca.Issue(t, "node")
	testkit.WriteFile(t, token, "the-token-of-leaves")
	hub = openFleetNode(t, "hub", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}
registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", timeout: %s}]
`, sha256.Sum256([]byte("the-token-of-leaves")), testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile, origin, timeout))
	return hub, func(name, address string) fleetNode {
		leaf := openFleetNode(t, name, fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: api, listen: "127.0.0.1:0", address: %q}]
`, hub.Addrs().Peer, token, ca.CertFile, address))
		testkit.Until(t, "a synced leaf", func() bool { return leaf.Status().Ready && leaf.synced() })
		return leaf
	}
}
