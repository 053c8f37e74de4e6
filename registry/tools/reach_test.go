package tools_test

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/registry/tools"
)

func TestTheClientCertificateIsForOriginsThatTheOperatorNames(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	client := ca.Issue(t, "node")
	mutual := tools.TLS{CA: ca.CertFile, Cert: client.CertFile, Key: client.KeyFile}
	good := answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"a"}]}`})
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.VerifiedChains) == 0 {
			http.Error(w, "no client certificate", http.StatusForbidden)
			return
		}
		good.ServeHTTP(w, r)
	}))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "server").TLS}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: ca.Pool()}
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // a node that closes may cut a handshake short
	s.StartTLS()
	t.Cleanup(s.Close)
	named := []tools.Server{{Name: "w", URL: s.URL}}
	for name, c := range map[string]struct {
		tls     tools.TLS
		servers []tools.Server
		allow   registry.Strings
		shown   bool
	}{
		"named":              {mutual, named, nil, true},
		"without":            {tools.TLS{CA: ca.CertFile}, named, nil, false},
		"listed and granted": {mutual, nil, registry.Strings{s.URL}, true},
		// The grant of another scheme admits the address, as if it were public, but
		// does not name the origin.
		"only listed": {mutual, nil, registry.Strings{strings.Replace(s.URL, "https:", "http:", 1)}, false},
	} {
		servers := registrytest.NewFake("mcp")
		servers.Put("w", remote("streamable-http", s.URL))
		n := node(t, servers, func(o *tools.Options) { o.TLS, o.Servers, o.Allow = c.tls, c.servers, c.allow })
		_, err := n.Lookup(t.Context(), &registry.Query{Registry: "tools", Name: "w", MaxAge: -1})
		if c.shown && err != nil || !c.shown && (err == nil || !strings.Contains(err.Error(), "403")) {
			t.Errorf("%s: %v; the server should see a certificate: %t", name, err, c.shown)
		}
	}
}
