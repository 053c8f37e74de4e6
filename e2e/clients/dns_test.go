package clients_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The configurations of resolvers that forward one domain to a node. They ask
// nobody else: whatever else they want to know, they ask the node too.
const (
	unboundConfig = `server:
  interface: 127.0.0.1
  port: %[1]s
  do-daemonize: no
  username: ""
  chroot: ""
  directory: ""
  pidfile: ""
  use-syslog: no
  do-not-query-localhost: no
  domain-insecure: "consul"
stub-zone:
  name: "consul"
  stub-addr: 127.0.0.1@%[2]s
forward-zone:
  name: "."
  forward-addr: 127.0.0.1@%[2]s
remote-control:
  control-enable: no
`
	dnsmasqConfig = `port=%[1]s
listen-address=127.0.0.1
bind-interfaces
no-resolv
no-hosts
no-poll
pid-file=
user=
server=/consul/127.0.0.1#%[2]s
`
	bindConfig = `options {
  listen-on port %[1]s { 127.0.0.1; };
  listen-on-v6 { none; };
  directory ".";
  pid-file none;
  session-keyfile none;
  validate-except { "consul"; };
  max-records-per-type 0;
  forward only;
  forwarders { 127.0.0.1 port %[2]s; };
};
controls { };
zone "consul" { type forward; forward only; forwarders { 127.0.0.1 port %[2]s; }; };
`
	resolvedConfig = `[Resolve]
DNS=127.0.0.1:%[2]s
FallbackDNS=
Domains=~consul
LLMNR=no
MulticastDNS=no
DNSSEC=no
Cache=no
DNSStubListener=no
DNSStubListenerExtra=127.0.0.1:%[1]s
`
)

// TestResolvers finds services through unbound, dnsmasq, BIND and systemd-resolved,
// also after the node was away.
func TestResolvers(t *testing.T) {
	for program, c := range map[string]struct {
		config string
		args   []string
	}{
		"unbound":  {unboundConfig, []string{"-d", "-c"}},
		"dnsmasq":  {dnsmasqConfig, []string{"-k", "-C"}},
		"named":    {bindConfig, []string{"-g", "-c"}},
		"resolved": {resolvedConfig, nil},
	} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			path := testkit.Installed(t, "resolvers", program)
			if program == "resolved" && os.Getuid() != 0 {
				t.Skip("only root can give systemd-resolved the directories that it needs")
			}
			n, upstream := startDNS(t)
			own := strconv.Itoa(port(t, freeAddress(t)))
			config := filepath.Join(t.TempDir(), program)
			if err := os.WriteFile(config, fmt.Appendf(nil, c.config, own, upstream), 0o600); err != nil {
				t.Fatal(err)
			}
			testkit.Start(t, path, append(c.args, config)...)
			r := through(own)
			testkit.Eventually(t, "the resolver finds a service", func() error { return finds(r, "web.service.consul.") })
			for _, name := range []string{"Web.SERVICE.consul.", "v1.web.service.consul.", "shop.cart.service.dc1.consul.", "legacy.service.consul."} {
				if err := finds(r, name); err != nil {
					t.Error(err)
				}
			}
			if _, list, err := r.LookupSRV(t.Context(), "web", "tcp", "service.consul."); err != nil || len(list) != 2 || list[0].Port != 8080 {
				t.Errorf("SRV: %v, %v", list, err)
			}
			if hosts, err := r.LookupHost(t.Context(), "large.service.consul."); err != nil || len(hosts) != 200 {
				t.Errorf("a long answer: %d addresses, %v", len(hosts), err)
			}
			var missing *net.DNSError
			if _, err := r.LookupHost(t.Context(), "none.service.consul."); !errors.As(err, &missing) || !missing.IsNotFound {
				t.Errorf("a service that does not exist: %v", err)
			}

			n.Kill()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			if hosts, err := r.LookupHost(ctx, "web.service.consul."); err == nil {
				t.Errorf("without a node, and a TTL of 0: %v", hosts)
			}
			n.Start()
			testkit.Eventually(t, "the resolver finds it again", func() error { return finds(r, "web.service.consul.") })
		})
	}
}

// TestDNSFindsWhatConsulFinds asks a real Consul and a node in front of it for the
// same names.
func TestDNSFindsWhatConsulFinds(t *testing.T) {
	t.Parallel()
	c := startConsul(t)
	for _, in := range []api.AgentServiceRegistration{
		{Name: "web", ID: "web-1", Address: "10.0.0.1", Port: 80, Tags: []string{"v1", "Blue"}},
		{Name: "web", ID: "web-2", Address: "10.0.0.2", Port: 81},
		{Name: "alias", Address: "web.service.consul", Port: 80},
		{Name: "alias-of-alias", Address: "alias.service.consul", Port: 80},
		{Name: "local", Port: 80}, // has the address of its machine, unlike the others
		{Name: "six", Address: "2001:db8::1", Port: 80},
	} {
		c.register(t, &in)
	}
	dns := freeAddress(t)
	testkit.StartNode(t, binary, fmt.Sprintf("dns: {listen: %q}\nregistries: [{name: consul, type: consul, address: %q}]", dns, "http://"+c.HTTP))
	consul, node := through(strconv.Itoa(port(t, c.DNS))), through(strconv.Itoa(port(t, dns)))
	testkit.Eventually(t, "the node answers", func() error { return finds(node, "web.service.consul.") })
	for _, name := range []string{"web.service", "WEB.service.dc1", "v1.web.service", "blue.web.service", "_web._tcp.service", "alias.service",
		"alias-of-alias.service", "local.service", "six.service", "real.node", "Real.node.dc1", "0a000001.addr.dc1", "none.service", "none.node"} {
		want, _ := consul.LookupHost(t.Context(), name+".consul.") // no address is an answer, too
		got, _ := node.LookupHost(t.Context(), name+".consul.")
		slices.Sort(want)
		slices.Sort(got)
		if !slices.Equal(got, want) || (len(want) == 0) != strings.HasPrefix(name, "none") {
			t.Errorf("%s: got %v, and %v from Consul", name, got, want)
		}
	}
}

// finds returns nil if a name has the address that each service of the test has.
func finds(r *net.Resolver, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	hosts, err := r.LookupHost(ctx, name)
	if err == nil && !slices.Contains(hosts, "10.0.0.1") {
		err = fmt.Errorf("%s: %v", name, hosts)
	}
	return err
}

// through returns a resolver that asks the server on a port, and no other.
func through(port string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
	}}
}

// startDNS starts a node with a DNS server, and returns the port of that.
func startDNS(t *testing.T) (*testkit.Process, string) {
	t.Helper()
	services := `services:
  - name: web
    instances:
      - {id: web-1, address: 10.0.0.1, port: 8080, tags: [v1], health: passing}
      - {id: web-2, address: 10.0.0.2, port: 8080, health: passing}
  - {name: shop/cart, instances: [{address: 10.0.0.1, port: 80}]}
  - {name: Legacy, instances: [{address: 10.0.0.1, port: 80}]}
  - name: large
    instances:
`
	for i := range 200 {
		services += fmt.Sprintf("      - {id: l-%[1]d, address: 10.1.0.%[1]d, port: 80}\n", i+1)
	}
	n, dns := newNode(t), freeAddress(t)
	n.put(t, services)
	n.serve(fmt.Sprintf("dns: {listen: %q, ttl: 0s}\n", dns) + fileRegistry)
	return n.Process, strconv.Itoa(port(t, dns))
}
