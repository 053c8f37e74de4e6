package demo

import (
	"context"
	"fmt"
	"net"
	"strings"
)

const shownRecords = 3 // how many lines of an answer by DNS are printed at most

// others shows how programs ask that know nothing of edgecache. The registry is
// still dead.
func (t *tour) others(ctx context.Context) error {
	t.say("Consul's own API:")
	a, err := t.curl(ctx, "/v1/catalog/service/"+tourService)
	if err != nil {
		return err
	}
	if err := expect(a.status == 200 && strings.Contains(a.body, tourService+"-"), a, "the instances of "+tourService); err != nil {
		return err
	}
	t.say("DNS:")
	if err := t.dig(ctx, tourService+".service.consul"); err != nil {
		return err
	}
	t.say("the targets of a Prometheus (http_sd_configs):")
	a, err = t.curl(ctx, "/sd/prometheus?service="+tourService)
	if err != nil {
		return err
	}
	return expect(a.status == 200 && strings.Contains(a.body, `"targets"`), a, "targets")
}

// dig asks the node by DNS for the instances of a service, and prints them as dig
// would, which many machines lack.
func (t *tour) dig(ctx context.Context, name string) error {
	address := t.nodes[0].Addrs().DNS
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	fmt.Fprintf(t.out, "  $ dig +short %s SRV @%s -p %s\n", name, host, port)
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}}
	_, records, err := resolver.LookupSRV(ctx, "", "", name+".")
	if err != nil {
		return err
	}
	for i, r := range records {
		if i == shownRecords {
			fmt.Fprintln(t.out, "  …")
			break
		}
		fmt.Fprintf(t.out, "  %d %d %d %s\n", r.Priority, r.Weight, r.Port, r.Target)
	}
	return nil
}
