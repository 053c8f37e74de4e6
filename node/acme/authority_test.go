package acme

import (
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/acmetest"
)

func TestARenewalNamesWhatItReplacesUnlessTheAuthorityRefusesThat(t *testing.T) {
	testkit.Integration(t, "Pebble")
	var presented atomic.Pointer[challenge]
	port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, presented.Load().Response) }))
	t.Cleanup(port.Close)
	d := Domain{shop, port.Listener.Addr().String()}
	ca := acmetest.Start(t, d.Listen, 90*day, shop)
	o := Options{Directory: ca.Directory, CA: ca.CA}
	roots, err := o.roots(nil)
	if err != nil {
		t.Fatal(err)
	}
	order := func(what, account string, replaced *x509.Certificate) *x509.Certificate {
		a := openAuthority(o, roots, account)
		defer a.close()
		request, key, err := newRequest(shop)
		if err != nil {
			t.Fatal(err)
		}
		chain, err := a.issue(t.Context(), d, request, replaced, func(c challenge) { presented.Store(&c) })
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		c, err := parseCertificate(certificateFile(o.Directory, key, chain), shop)
		if err != nil {
			t.Fatal(err)
		}
		return c.Leaf
	}
	account := t.TempDir()
	renewed := order("a renewal", account, order("the first order", account, nil))
	testkit.Until(t, "the authority has seen a replacement", func() bool { return strings.Contains(ca.Output(), "is a replacement of") })
	order("a renewal by another account", t.TempDir(), renewed)
	order("the renewal of an unknown certificate", account, testkit.NewAuthority(t, "other").Issue(t, shop).TLS.Leaf)
}

func TestARenewedFileOfRootsVerifiesTheDirectory(t *testing.T) {
	t.Parallel()
	var asked atomic.Bool
	directory := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Store(true) }))
	t.Cleanup(directory.Close)
	old := testkit.NewAuthority(t, "old")
	o := Options{Directory: directory.URL, CA: old.CertFile}
	roots, err := o.roots(nil)
	if err != nil {
		t.Fatal(err)
	}
	a := openAuthority(o, roots, t.TempDir())
	defer a.close()
	leaf := old.Issue(t, shop).TLS.Leaf
	if a.wantsRenewal(t.Context(), leaf); asked.Load() {
		t.Fatal("the node has asked a directory that it does not trust")
	}
	testkit.WriteFile(t, o.CA, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: directory.Certificate().Raw})))
	if a.wantsRenewal(t.Context(), leaf); !asked.Load() {
		t.Error("the node has not asked the directory")
	}
}
