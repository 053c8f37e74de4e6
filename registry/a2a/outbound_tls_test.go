package a2a_test

import (
	"crypto/tls"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

// demandingSite starts a site that demands a client certificate of an authority.
func demandingSite(t *testing.T, ca *testkit.Certificate) *site {
	s := &site{pages: map[string]page{}}
	s.Server = httptest.NewUnstartedServer(s)
	s.Config.ErrorLog = quiet
	s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "site").TLS}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool()}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func TestTheClientCertificateIsForOriginsThatTheOperatorNames(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	node := ca.Issue(t, "node")
	mutual := a2a.TLS{CA: ca.CertFile, Cert: node.CertFile, Key: node.KeyFile}
	catalogue, agent := demandingSite(t, ca), demandingSite(t, ca)
	agent.put(newPath, cardOf("Trip", agent.URL))
	catalogue.put("/c", catalogueOf(agentItem("listed", agent.URL+newPath)))
	named, catalogs := []a2a.Agent{{Name: "named", URL: agent.URL}}, registry.Strings{catalogue.URL + "/c"}

	// The grant of another scheme admits the address, as if it were public, but
	// does not name the origin.
	public := registry.Strings{strings.Replace(agent.URL, "https:", "http:", 1)}
	stranger := open(t, a2a.Options{Catalogs: catalogs, Allow: public, TLS: mutual})
	listed(t, stranger, "listed")
	refused(t, stranger, "listed")
	refused(t, open(t, a2a.Options{Agents: named, TLS: a2a.TLS{CA: ca.CertFile}}), "named")
	if asked := agent.requests(); len(asked) > 0 {
		t.Errorf("the agent has seen the certificate, with requests for %q", asked)
	}

	found(t, open(t, a2a.Options{Agents: named, TLS: mutual}), "named")
	found(t, open(t, a2a.Options{Catalogs: catalogs, Allow: registry.Strings{agent.URL}, TLS: mutual}), "listed")
}
