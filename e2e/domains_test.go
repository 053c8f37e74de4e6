package e2e_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/acmetest"
)

const (
	shopDomain = "shop.example"
	ninetyDays = 90 * 24 * time.Hour
)

// A frontDoor is where a node serves domains.
type frontDoor struct{ secure, plain string }

func newFrontDoor(t *testing.T) frontDoor { return frontDoor{testkit.Address(t), testkit.Address(t)} }

// entry returns a mirror whose origin answers with its name.
func (d frontDoor) entry(t *testing.T, name, domains string) string {
	return fmt.Sprintf("  - {name: %s, type: http, profile: site, address: %q, listen: %q, listen_redirect: %q, domains: [%s]}\n",
		name, originSaying(t, name), d.secure, d.plain, domains)
}

func originSaying(t *testing.T, text string) string {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }))
	t.Cleanup(origin.Close)
	return origin.URL
}

func sectionOf(ca *acmetest.Authority) string {
	return fmt.Sprintf("acme: {directory: %q, ca: %q, email: ops@shop.example}\n", ca.Directory, ca.CA)
}

// visit follows a domain's URL with http://, as a browser does. It returns the page, and the certificate that came with it.
func (d frontDoor) visit(domain string, trust *tls.Config) (string, *x509.Certificate, error) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(address)
		return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, TLSClientConfig: trust, DisableKeepAlives: true}, Timeout: deadline}
	res, err := client.Get(strings.Replace("http://"+d.plain+"/page", "127.0.0.1", domain, 1))
	if err != nil {
		return "", nil, err
	}
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	if res.TLS == nil || res.StatusCode != http.StatusOK {
		return "", nil, fmt.Errorf("%s at %s: %s %s", res.Status, res.Request.URL, res.Header.Get("Proxy-Status"), page)
	}
	return string(page), res.TLS.PeerCertificates[0], err
}

// await waits until a domain has this page, with another certificate than before, which may be nil.
func (d frontDoor) await(t *testing.T, domain, want string, trust *tls.Config, before *x509.Certificate) (leaf *x509.Certificate) {
	t.Helper()
	testkit.Eventually(t, domain+" is served with a new certificate", func() (err error) {
		var page string
		if page, leaf, err = d.visit(domain, trust); err == nil && page != want {
			t.Fatalf("%s answers %q, want %q", domain, page, want)
		}
		if err == nil && leaf.Equal(before) {
			return errors.New("it has the old one")
		}
		return err
	})
	return leaf
}

// reports waits until the status has a fault with these texts.
func (n *node) reports(texts ...string) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("the status has %q", texts), func() error {
		status := string(n.ask(http.MethodGet, "/v1/status", "").body)
		for _, text := range texts {
			if !strings.Contains(status, text) {
				return fmt.Errorf("it is %.1000s", status)
			}
		}
		return nil
	})
}

// keepsItsKeys checks that only the node's user can read its private keys, and that no other view has one.
func (n *node) keepsItsKeys(others ...*node) {
	n.t.Helper()
	shown := ""
	for _, one := range append(others, n) {
		shown += one.Output()
		for _, path := range []string{"/v1/status", "/v1/members", "/metrics"} {
			shown += string(one.ask(http.MethodGet, path, "").body)
		}
	}
	keys := 0
	err := filepath.Walk(filepath.Join(n.dataDir(), "certificates"), func(path string, info os.FileInfo, err error) error {
		if err != nil || info.Mode().Perm()&0o077 != 0 {
			return errors.Join(err, fmt.Errorf("others may read %s", path))
		}
		text, _ := os.ReadFile(path) // a folder has none
		if block, _ := pem.Decode(text); block != nil && strings.HasSuffix(block.Type, "PRIVATE KEY") {
			keys++
			if secondLine := strings.Split(string(pem.EncodeToMemory(block)), "\n")[2]; strings.Contains(shown, secondLine) {
				return fmt.Errorf("the key of %s is shown", path)
			}
		}
		return nil
	})
	if err != nil || keys != 2 || strings.Contains(shown, "PRIVATE KEY") {
		n.t.Errorf("%d keys, want those of the account and of the domain: %v", keys, err)
	}
}

func TestOneCommandServesADomainWithHTTPS(t *testing.T) {
	t.Parallel()
	door := newFrontDoor(t)
	ca := acmetest.Start(t, door.plain, ninetyDays, shopDomain, "other.example")
	n := start(t, loopback+sectionOf(ca)+"log: {level: debug}\n", "--origin", originSaying(t, "shop"), "--profile", "site", "--domain", "Shop.Example",
		"--listen", door.secure, "--set", "registries.origin.listen_redirect="+door.plain)
	trust := &tls.Config{RootCAs: ca.Roots()}
	first := door.await(t, shopDomain, "shop", trust, nil)
	n.keepsItsKeys()
	if _, err := tls.Dial("tcp", door.secure, &tls.Config{ServerName: "other.example"}); err == nil || !strings.Contains(err.Error(), "unrecognized name") {
		t.Errorf("the handshake for another name: %v", err)
	}
	if end := n.metric(`edgecache_node_certificate_end_timestamp_seconds{port="mirrors"}`); int64(end) != first.NotAfter.Unix() {
		t.Errorf("the metric says %f, and the certificate %v", end, first.NotAfter)
	}

	n.stop() // after which the certificate is surely on disk
	ca.WantRenewal(first)
	n = n.again()
	second := door.await(t, shopDomain, "shop", trust, first)

	n.stop()
	ca.Kill()
	n = n.again()
	if _, leaf, err := door.visit(shopDomain, trust); err != nil || !leaf.Equal(second) || n.degraded() != "" || ca.Orders() != 2 {
		t.Errorf("while the authority is down: %v, %q, after %d orders", err, n.degraded(), ca.Orders())
	}
}

func TestACertificateIsRenewedAndItsEndIsReportedWhileTheAuthorityIsDown(t *testing.T) {
	t.Parallel()
	door := newFrontDoor(t)
	ca := acmetest.Start(t, door.plain, 9*time.Second, shopDomain)
	n := start(t, loopback+sectionOf(ca)+"registries:\n"+door.entry(t, "shop", shopDomain))
	atAnyAge := &tls.Config{InsecureSkipVerify: true}
	door.await(t, shopDomain, "shop", atAnyAge, door.await(t, shopDomain, "shop", atAnyAge, nil))

	ca.Kill()
	n.reports(`"kind":"certificate_ends"`, "certificate of the domain shop.example expired on", "the authority cannot be reached")
	last := door.await(t, shopDomain, "shop", atAnyAge, nil)
	if ending := n.metric("edgecache_node_certificates_ending"); ending != 1 {
		t.Errorf("the series of the alert is %v", ending)
	}
	if _, said, _ := command(t, "doctor", "--config", n.config, "--set", "admin.listen="+strings.TrimPrefix(n.admin, "http://")); !strings.Contains(said, "shop.example expired on") {
		t.Errorf("doctor says %s", said)
	}

	ca.Start() // it has forgotten the account
	n.Signal(syscall.SIGHUP)
	door.await(t, shopDomain, "shop", atAnyAge, last)
}

func TestADomainThatCannotBeValidatedIsAFaultThatSparesTheOthers(t *testing.T) {
	t.Parallel()
	door := newFrontDoor(t)
	ca := acmetest.Start(t, door.plain, ninetyDays, shopDomain, "blog.example")
	n := start(t, loopback+sectionOf(ca)+"registries:\n"+door.entry(t, "shop", "typo.example, "+shopDomain)+door.entry(t, "blog", "blog.example"))
	trust := &tls.Config{RootCAs: ca.Roots()}
	door.await(t, shopDomain, "shop", trust, nil)
	door.await(t, "blog.example", "blog", trust, nil)
	n.reports(`"kind":"certificate_missing"`, "domain typo.example has no certificate: the authority cannot validate the name", "could not resolve", `"ready":true`)
	if _, _, err := door.visit("typo.example", trust); err == nil || !strings.Contains(err.Error(), "typo.example has no certificate yet") {
		t.Errorf("a visit: %v", err)
	}
}

// startRoundRobin stands for a name with an address for each door. It does not skip one that is dead.
// Pebble validates a challenge three times, so each of three doors gets it.
func startRoundRobin(t *testing.T, doors []frontDoor) string {
	var turn atomic.Int64
	front := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", doors[int(turn.Add(1))%len(doors)].plain
		},
		Transport:    &http.Transport{DisableKeepAlives: true},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	})
	t.Cleanup(front.Close)
	return front.Listener.Addr().String()
}

// addSite edits the configuration of a node whose list of registries comes last.
func (n *node) addSite(door frontDoor, entry string, of frontDoor) {
	n.t.Helper()
	text, err := os.ReadFile(n.config)
	if err != nil {
		n.t.Fatal(err)
	}
	testkit.WriteFile(n.t, n.config, string(text)+strings.NewReplacer(of.secure, door.secure, of.plain, door.plain).Replace(entry))
}

func TestThreeMembersBehindOneNameGetCertificatesAlthoughOneIsDownAtFirst(t *testing.T) {
	t.Parallel()
	doors := []frontDoor{newFrontDoor(t), newFrontDoor(t), newFrontDoor(t)}
	ca := acmetest.Start(t, startRoundRobin(t, doors), ninetyDays, shopDomain)
	members, entry := startNodes(t, 3, sectionOf(ca)+"registries:\n"), doors[0].entry(t, "shop", shopDomain)
	members[2].Kill()
	for i, n := range members {
		n.addSite(doors[i], entry, doors[0])
	}
	members[0].Signal(syscall.SIGHUP)
	members[0].reports("the authority cannot validate the name", "port 80 of a running member")
	members[1].Signal(syscall.SIGHUP)
	members[2] = members[2].again()
	trust := &tls.Config{RootCAs: ca.Roots()}
	for i, n := range members {
		doors[i].await(t, shopDomain, "shop", trust, nil)
		n.keepsItsKeys(members...)
	}

	orders := ca.Orders()
	for i := range members {
		members[i].stop()
		members[i] = members[i].again()
		if _, _, err := doors[i].visit(shopDomain, trust); err != nil {
			t.Errorf("member %d after its restart: %v", i, err)
		}
	}
	for _, n := range members {
		n.isSynced()
	}
	if ca.Orders() != orders {
		t.Errorf("the restarts have cost %d orders", ca.Orders()-orders)
	}
}
