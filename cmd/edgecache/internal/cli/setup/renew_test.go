package setup_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestRenewalKeepsKeysNamesAndRoles(t *testing.T) {
	member, parent := plan(setup.Member, "member"), plan(setup.Parent, "parent")
	member.Validity, parent.Validity = -time.Hour, -time.Hour
	t.Chdir(written(t, member, parent, plan(setup.Leaf, "leaves")))
	folder, r, err := setup.Renew(".", nil, time.Hour)
	if err != nil || len(r.Folders) != 2 {
		t.Fatalf("Renew = %+v, %v", r, err)
	}
	for _, name := range []string{"member", "parent"} {
		cert, key, o := filepath.Join(folder, name, "node.pem"), name+"/node.key", x509.VerifyOptions{DNSName: name}
		if verify(t, name+"/node.pem", key, "operator/ca.pem", o) == nil {
			t.Errorf("the old certificate of the %s is valid", name)
		}
		if err := verify(t, cert, key, "operator/ca.pem", o); err != nil {
			t.Errorf("the %s: %v", name, err)
		}
		if err := verify(t, cert, key, "operator/members-ca.pem", o); (err == nil) != (name == "member") {
			t.Errorf("the %s as a member: %v", name, err)
		}
	}
}

func TestAuthoritiesThatWouldEndFirstAreRenewedAndOldFilesGoOnWorking(t *testing.T) {
	t.Chdir(written(t, plan(setup.Member, "member"), plan(setup.Leaf, "leaves")))
	first, _, err := setup.Renew(".", nil, time.Hour)
	folder, r, again := setup.Renew(".", nil, time.Until(time.Now().AddDate(20, 0, -1)))
	if errors.Join(err, again) != nil || first == folder || !r.NewAuthorities {
		t.Fatalf("Renew = %s, %v, and then %s, %v", first, err, folder, again)
	}
	for _, cert := range []string{".", folder} {
		for _, ca := range []string{"leaves/ca.pem", "member/members-ca.pem", folder + "/leaves/ca.pem", folder + "/operator/members-ca.pem"} {
			if err := verify(t, cert+"/member/node.pem", "member/node.key", ca, x509.VerifyOptions{DNSName: "member"}); err != nil {
				t.Errorf("%s with %s: %v", cert, ca, err)
			}
		}
	}
}

func TestRenewalSignsNoStrangersKey(t *testing.T) {
	dir := written(t, plan(setup.Member, "a"))
	testkit.CopyFile(t, testkit.NewAuthority(t, "a").CertFile, filepath.Join(dir, "a", "node.pem"))
	if _, _, err := setup.Renew(dir, []string{"a"}, time.Hour); err == nil || !strings.Contains(err.Error(), "not signed by the CA") {
		t.Errorf("Renew: %v", err)
	}
}

func TestRenewalAddsTheCommonNameToOlderCertificates(t *testing.T) {
	dir := written(t, plan(setup.Member, "member"), plan(setup.Parent, "a1", "a2"))
	t.Chdir(dir)
	for node, ca := range map[string]string{"member": "operator/members-ca", "a2": "operator/ca"} {
		own, ownErr := tls.LoadX509KeyPair(node+"/node.pem", node+"/node.key")
		signer, signerErr := tls.LoadX509KeyPair(ca+".pem", ca+".key")
		if err := errors.Join(ownErr, signerErr); err != nil {
			t.Fatal(err)
		}
		own.Leaf.DNSNames = []string{node}
		der, err := x509.CreateCertificate(rand.Reader, own.Leaf, signer.Leaf, own.Leaf.PublicKey, signer.PrivateKey)
		if err != nil {
			t.Fatal(err)
		}
		testkit.WriteFile(t, node+"/node.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	}
	if r, err := below(plan(setup.Leaf, "shops"), "a1", "lb").Write(dir); err != nil || !strings.Contains(strings.Join(r.Warnings, ""), "certificate of a2 lacks the name") {
		t.Errorf("leaves behind a balancer: %+v, %v", r, err)
	}
	folder, _, err := setup.Renew(".", nil, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for node, name := range map[string]string{"member": "members.edgecache.internal", "a2": "a1.site.edgecache.internal"} {
		if err := verify(t, filepath.Join(folder, node, "node.pem"), node+"/node.key", "operator/ca.pem", x509.VerifyOptions{DNSName: name}); err != nil {
			t.Errorf("%s: %v", node, err)
		}
	}
}

func TestARenewalFindsTheOnlyClusterNearby(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, step := range [][2]string{{"fleet", "fleet"}, {"other", "cluster"}} {
		p := plan(setup.Member, "member")
		if _, err := p.Write(step[0]); err != nil {
			t.Fatal(err)
		}
		if got := setup.DirToRenew("cluster"); got != step[1] {
			t.Errorf("with %s: %s", step[0], got)
		}
	}
}
