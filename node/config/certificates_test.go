package config_test

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestTheEndOfACertificateInAKubeconfigIsFound(t *testing.T) {
	ca := testkit.NewAuthority(t, "cluster")
	user := ca.Issue(t, "reader", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	kubeconfig := testkit.Files(t, "kubeconfig", fmt.Sprintf(`current-context: a
contexts: [{name: a, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1", certificate-authority: %q}}]
users: [{name: u, user: {client-certificate: %q, client-key: %q}}]
`, ca.CertFile, user.CertFile, user.KeyFile))
	file := testkit.Files(t, "edgecache.yaml", fmt.Sprintf("registries: [{name: k, type: kubernetes, kubeconfig: %q}]\n", kubeconfig))
	cfg, _, err := config.Source{File: file}.Load()
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(new(certs.Watch).Endings(cfg.CertificateFiles(), "", time.Now()))
	if !strings.HasPrefix(got, `[certificate "reader" in `+kubeconfig+" (registries.k.kubeconfig) expired on") {
		t.Error(got)
	}
}
