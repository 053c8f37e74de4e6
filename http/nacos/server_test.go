package nacos_test

import (
	"crypto/tls"
	"net/http"
	"strings"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/nacos/nacostest"
)

// admits reports whether a further client can connect.
func (n *node) admits(secure *tls.Config) bool {
	c, err := nacostest.Dial(patiently(n.t), n.Addr(), "", secure)
	if err == nil {
		c.Close()
	}
	return err == nil
}

func TestBothPortsSpeakTLS(t *testing.T) {
	t.Parallel()
	ca := testkit.NewAuthority(t, "ca")
	own, client := ca.Issue(t, "node"), ca.Issue(t, "client")
	n := start(t, setup{change: func(_ *httpd.Options, o *nacos.Options) {
		o.TLS = access.TLS{Cert: own.CertFile, Key: own.KeyFile, ClientCA: ca.CertFile}
	}})
	known := &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{client.TLS}}
	if !n.admits(known) || n.admits(&tls.Config{RootCAs: ca.Pool()}) || n.admits(nil) {
		t.Error("only a client with a certificate should get in")
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: known, DisableKeepAlives: true}}
	resp, err := web.PostForm("https://"+n.Addr()+"/nacos/v3/auth/user/login", nil)
	must(t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("login: %s", resp.Status)
	}
}

func TestTheLimitsOfTheDataPortHold(t *testing.T) {
	t.Parallel()
	for _, limit := range []func(*httpd.Limits){func(l *httpd.Limits) { l.Connections = 1 }, func(l *httpd.Limits) { l.PerIP = 1 }} {
		n := start(t, setup{change: func(o *httpd.Options, _ *nacos.Options) { limit(&o.Limits) }})
		c := n.dial("")
		if n.admits(nil) {
			t.Error("a second connection is accepted")
		}
		c.Close()
		testkit.Until(t, "the place is free", func() bool { return n.admits(nil) })
	}
	c := start(t, setup{change: func(o *httpd.Options, _ *nacos.Options) { o.Limits.RequestsPerSecond, o.Limits.Body = 1, 2000 }}).dial("")
	testkit.Until(t, "the rate is used up", func() bool {
		return summary(c.Ask("ServiceQueryRequest", object{"serviceName": "web"})) == "QueryServiceResponse 429"
	})
	c.gets("HealthCheckRequest", object{}, "")
	if _, err := c.Ask("HealthCheckRequest", object{"filling": strings.Repeat("x", 2000)}); err == nil {
		t.Error("a request above the limit is read")
	}
}

func TestAPageCannotReachAnOpenNodeUnderItsOwnName(t *testing.T) {
	t.Parallel()
	if status, body := start(t, setup{}).send("POST", "/nacos/v3/auth/user/login", "", "Host: page.example.com"); status != 403 || !strings.Contains(body, "http.hosts") {
		t.Errorf("%d %s", status, body)
	}
}

func TestADrainingNodeAdmitsNobodyAndServesItsClientsUntilTheEnd(t *testing.T) {
	t.Parallel()
	n := start(t, setup{})
	c := n.following("")
	n.Drain()
	if n.admits(nil) {
		t.Error("a new client is accepted")
	}
	n.fakes["r"].Put("web", at(2))
	c.hears("web 2")
	n.Close()
	c.hears("the end")
}
