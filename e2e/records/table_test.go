package records_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An instance is what a registry is told. It has no id.
type instance struct {
	address  string
	port     int
	portName string
	more     []endpoint
	labels   object
	probe    string // its text as a target of Prometheus, if that is not its address
}

type endpoint struct {
	name, address string
	port          int
}

// A feature is something that not every registry can express.
type feature int

const (
	labels      feature = 1 << iota // metadata of an instance
	largeNumber                     // with more digits than a float64 has
	notGRPC                         // a main port that is for another protocol
	namedPorts
	dualStack
	twins // two instances at one address
	probes
)

// A record is a row of the table. Each list is sorted, and has spaces between its items.
type record struct {
	name  string
	needs feature
	rows  [][]instance // a registry that has rows gets the name once for each

	instances string // the address of each instance, and its labels env and tenant
	addresses string // for clients that want each address once
	a, aaaa   string
	ports     string // of the SRV records
	named     string // the address of the port grpc-api; "": there is none
	grpc      string // "": the addresses
	targets   string // for Prometheus; "": the instances
}

var (
	first  = instance{address: "10.0.0.1", port: 80}
	second = instance{address: "10.0.0.2", port: 80}
)

func (in instance) with(labels object) instance {
	in.labels = labels
	return in
}

var table = []record{
	{name: "portless", rows: [][]instance{{{address: "10.0.0.7"}, {address: "10.0.0.8", port: 9100}}},
		instances: "10.0.0.7 10.0.0.8:9100", addresses: "10.0.0.7 10.0.0.8:9100", a: "10.0.0.7 10.0.0.8", ports: "0 9100", grpc: "10.0.0.8:9100"},
	{name: "ipv6", rows: [][]instance{{{address: "fd00::1", port: 80}}},
		instances: "[fd00::1]:80", addresses: "[fd00::1]:80", aaaa: "fd00::1", ports: "80"},
	{name: "dual-stack", needs: dualStack, rows: [][]instance{{{address: "10.0.0.1", port: 80, more: []endpoint{{"second", "fd00::1", 80}}}}},
		instances: "10.0.0.1:80", addresses: "10.0.0.1:80", a: "10.0.0.1", aaaa: "fd00::1", ports: "80"},
	{name: "dual-stack-6", needs: dualStack, rows: [][]instance{{{address: "fd00::1", port: 80, more: []endpoint{{"second", "10.0.0.1", 80}}}}},
		instances: "[fd00::1]:80", addresses: "[fd00::1]:80", a: "10.0.0.1", aaaa: "fd00::1", ports: "80"},
	{name: "named-ports", needs: namedPorts,
		rows:      [][]instance{{{address: "10.0.0.1", port: 8080, portName: "http", more: []endpoint{{"grpc-web", "10.0.0.1", 8081}, {"grpc-api", "10.0.0.1", 9090}}}}},
		instances: "10.0.0.1:8080", addresses: "10.0.0.1:8080", a: "10.0.0.1", ports: "8080", named: "10.0.0.1:9090", grpc: "10.0.0.1:9090"},
	{name: "spring", needs: labels | notGRPC, rows: [][]instance{{first.with(object{"gRPC_port": "9090"}), second.with(object{"gRPC_port": "-1"})}},
		instances: "10.0.0.1:80 10.0.0.2:80", addresses: "10.0.0.1:80 10.0.0.2:80", a: "10.0.0.1 10.0.0.2", ports: "80 80", grpc: "10.0.0.1:9090 10.0.0.2:80"},
	{name: "repeated", rows: [][]instance{{first}, {second, second}, {first}},
		instances: "10.0.0.1:80 10.0.0.2:80", addresses: "10.0.0.1:80 10.0.0.2:80", a: "10.0.0.1 10.0.0.2", ports: "80 80"},
	{name: "relabelled", needs: labels | twins, rows: [][]instance{{first.with(object{"env": "prod"})}, {first.with(object{"env": "test"})}},
		instances: "10.0.0.1:80,env=prod 10.0.0.1:80,env=test", addresses: "10.0.0.1:80", a: "10.0.0.1", ports: "80"},
	{name: "large-number", needs: labels | largeNumber, rows: [][]instance{{first.with(object{"tenant": int64(1234567890123456789)})}},
		instances: "10.0.0.1:80,tenant=1234567890123456789", addresses: "10.0.0.1:80", a: "10.0.0.1", ports: "80"},
	{name: "probes", needs: probes, rows: [][]instance{{{probe: "https://10.0.0.1/a"}, {probe: "https://10.0.0.1/b?c=d"}, {probe: "10.0.0.1:443/e"}}},
		instances: "10.0.0.1:443 10.0.0.1:443 10.0.0.1:443", addresses: "10.0.0.1:443", a: "10.0.0.1", ports: "443",
		targets: "10.0.0.1:443/e https://10.0.0.1/a https://10.0.0.1/b?c=d"},
}

// expressible returns the rows of the table that need no other features.
func expressible(has feature) []record {
	return slices.DeleteFunc(slices.Clone(table), func(r record) bool { return r.needs&^has != 0 })
}

func TestEachRecordArrivesFromEachRegistryInEachProtocol(t *testing.T) {
	testkit.Integration(t, "real servers, and a build of the resolver for gRPC")
	program, resolver := testkit.Program(t), filepath.Join(t.TempDir(), "resolve")
	build := exec.Command("go", "build", "-C", "../../client/grpcresolver", "-buildvcs=false", "-ldflags=-s -w", "-o", resolver, "./testdata/resolve")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, s := range sources {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			records := expressible(s.has)
			server := s.open(t, records)
			n := startNode(t, program, server.registries...)
			n.resolver = resolver
			for _, r := range records {
				testkit.Eventually(t, r.name+" is served", func() error { return n.get("/v1/services/"+r.name, nil) })
			}
			testkit.Eventually(t, "all services are loaded", func() error { return n.get("/sd/prometheus", nil) })
			for _, r := range records {
				for _, p := range protocols {
					if err := p.judge(n, s, r); err != nil {
						t.Errorf("%s in %s: %v", r.name, p.name, err)
					}
					if p.ofConsul && server.consul != nil {
						if err := p.judge(server.consul, s, r); err != nil {
							t.Errorf("%s in %s, asked of Consul itself: %v", r.name, p.name, err)
						}
					}
				}
			}
		})
	}
}

// judge returns an error unless a client gets what the table says.
func (p protocol) judge(n *node, s source, r record) error {
	got, err := p.read(n, r.name)
	if err != nil {
		return err
	}
	if slices.Sort(got); s.keyed && p.perInstance {
		got = slices.Compact(got)
	}
	if want := p.want(r); strings.Join(got, " ") != want {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}
