package setup_test

import (
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/cli/setup"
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

func TestRenewalSignsNoStrangersKey(t *testing.T) {
	dir := written(t, plan(setup.Member, "a"))
	testkit.CopyFile(t, testkit.NewAuthority(t, "a").CertFile, filepath.Join(dir, "a", "node.pem"))
	if _, _, err := setup.Renew(dir, []string{"a"}, time.Hour); err == nil || !strings.Contains(err.Error(), "not signed by the CA") {
		t.Errorf("Renew: %v", err)
	}
}
