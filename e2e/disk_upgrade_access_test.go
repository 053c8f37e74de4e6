package e2e_test

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/oidc/oidctest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/acmetest"
)

// accepts reports whether a token may read from the node's data port.
func (n *node) accepts(token string) bool {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.data+"/v1/services", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := browser.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK && res.StatusCode != http.StatusUnauthorized {
		n.t.Fatalf("the token %q gets %s", token, res.Status)
	}
	return res.StatusCode == http.StatusOK
}

// operated is the section admin of a node that takes the commands for tokens. Those need the flags of asOperator.
var operated = fmt.Sprintf("admin: {listen: \"127.0.0.1:0\", tokens: [{name: operator, sha256: \"%x\", scopes: [admin]}]}\n", sha256.Sum256([]byte(operatorsToken)))

func asOperator(t *testing.T, args ...string) []string {
	return append(args, "--token-file", testkit.Files(t, "token", operatorsToken))
}

func TestTheTokensThatEachReleaseHasRotatedOrRevokedStaySo(t *testing.T) {
	withEachRelease(t, testkit.Release04, func(t *testing.T, r release) {
		withTokens := func(entries ...string) string {
			return operated + fmt.Sprintf("node: {name: edge-1}\nhttp: {listen: \"127.0.0.1:0\", drain: 0s, tokens: [%s]}\n", strings.Join(entries, ", "))
		}
		n := r.start(t, withTokens(tokenEntry("kept", ""), tokenEntry("revoked", ""), tokenEntry("rotated", ""), tokenEntry("rotating", "")))
		successorOf := func(name string) string {
			file := filepath.Join(t.TempDir(), "token")
			n.obeys(asOperator(t, "token", "rotate", name, "--save", file)...)
			token, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			return strings.TrimSpace(string(token))
		}
		rotated, rotating := successorOf("rotated"), successorOf("rotating")
		n.obeys(asOperator(t, "token", "rotate", "rotated", "--finish")...)
		n.obeys(asOperator(t, "token", "revoke", "revoked")...)

		n = n.upgraded()
		for token, want := range map[string]bool{"kept-token": true, "revoked-token": false, "rotated-token": false, rotated: true, "rotating-token": true, rotating: true} {
			if got := n.accepts(token); got != want {
				t.Errorf("the token %s is accepted: %v, want %v", token, got, want)
			}
		}
		n.obeys(asOperator(t, "token", "rotate", "rotating", "--finish")...)
		if n.accepts("rotating-token") || !n.accepts(rotating) {
			t.Error("the rotation that the release has begun is not finished")
		}
	})
}

func TestAPortThatHadTokensUnderAReleaseStaysClosedWithoutThem(t *testing.T) {
	withEachRelease(t, testkit.Release04, func(t *testing.T, r release) {
		n := r.start(t, strings.Replace(loopback, "drain: 0s", "drain: 0s, tokens: ["+tokenEntry("last", "")+"]", 1))
		n.stop()
		testkit.WriteFile(t, n.config, loopback)
		if n.upgraded().accepts("") {
			t.Error("the data port is open")
		}
	})
}

func TestTheOIDCKeysOfEachReleaseAreValidWhileTheIssuerIsDown(t *testing.T) {
	withEachRelease(t, testkit.Release02, func(t *testing.T, r release) {
		issuer := oidctest.New(t)
		n := r.start(t, loopback+fmt.Sprintf("oidc: {issuer: %q, ports: [http], roles: [{claim: sub, value: jo, scopes: [read]}]}\n", issuer.URL))
		if !n.accepts(issuer.Sign(t, nil)) {
			t.Fatal("the release refuses the token")
		}
		n.stop()
		issuer.Down()

		if n = n.upgraded(); !n.accepts(issuer.Sign(t, nil)) || n.accepts("") {
			t.Error("the node does not tell a token of the issuer from none")
		}
	})
}

func TestTheCertificatesAndTheAccountOfEachReleaseStayInUse(t *testing.T) {
	withEachRelease(t, testkit.Release06, func(t *testing.T, r release) {
		door := newFrontDoor(t)
		ca := acmetest.Start(t, door.plain, ninetyDays, shopDomain)
		n := r.start(t, loopback+sectionOf(ca)+"registries:\n"+door.entry(t, "shop", shopDomain))
		trust := &tls.Config{RootCAs: ca.Roots()}
		first := door.await(t, shopDomain, "shop", trust, nil)

		n = n.upgraded()
		if _, leaf, err := door.visit(shopDomain, trust); err != nil || !leaf.Equal(first) || ca.Orders() != 1 {
			t.Fatalf("the release's certificate is not served: %v, after %d orders", err, ca.Orders())
		}
		n.stop()
		ca.WantRenewal(first)
		n = n.again()
		door.await(t, shopDomain, "shop", trust, first)
		n.keepsItsKeys() // a new account would have a further key
	})
}

func TestTheAuditLogOfEachReleaseGoesOn(t *testing.T) {
	withEachRelease(t, testkit.Release02, func(t *testing.T, r release) {
		n := r.start(t, loopback+"audit: {path: data/audit.jsonl}\n")
		n.invalidatesAtLast(object{"tags": []string{"by-the-release"}})
		n = n.upgraded()
		n.invalidatesAtLast(object{"tags": []string{"by-this-build"}})
		n.stop()

		if out := succeeds(t, program, "audit", "--verify", auditOf(n)); !strings.Contains(out, "numbers 1 to ") {
			t.Errorf("the chain is not one: %s", out)
		}
		if out := succeeds(t, program, "audit", "-o", "json", auditOf(n)); !strings.Contains(out, "by-the-release") || !strings.Contains(out, "by-this-build") {
			t.Errorf("an invalidation is missing:\n%s", out)
		}
	})
}
