package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry/registrytest"
)

// The servers answer for a service with this many instances. The load asks for
// its addresses and its SRV records in turn.
const (
	dnsInstances = 5
	dnsName      = "web.service.consul"
	dnsQueries   = dnsName + " A\n" + dnsName + " SRV\n"
)

// dnsUnderWay is how many queries the load has sent and not had answered.
const dnsUnderWay = "100"

// A dnsServer is a way to start a server. It returns the port.
type dnsServer struct {
	name  string
	start func(context.Context, *bench) (port string, err error)
}

func dnsPeers() []dnsServer {
	return []dnsServer{{"unbound", startUnbound}, {"dnsmasq", startDnsmasq}, {"CoreDNS", startCoreDNS}}
}

// dnsRate compares how many queries a second the servers answer.
func dnsRate(ctx context.Context, b *bench) (result, error) {
	return b.dnsVersus(ctx, func(s sample) float64 { return s.rate }, "-q", dnsUnderWay)
}

// dnsP99 compares the 99th percentiles of their times, at a rate that each of them
// can take.
func dnsP99(ctx context.Context, b *bench) (result, error) {
	r, err := b.dnsVersus(ctx, func(s sample) float64 { return -float64(s.p99) }, "-v", "-Q", "10000")
	if err == nil {
		r.overP99()
	}
	return r, err
}

// dnsVersus compares the node with the best of the peers that are installed.
func (b *bench) dnsVersus(ctx context.Context, score func(sample) float64, args ...string) (result, error) {
	if err := b.need("dnsperf", "dnsperf"); err != nil {
		return result{}, err
	}
	sides := make([]contender, 0, 4)
	for _, s := range append([]dnsServer{{"edgecache", startNodeForDNS}}, dnsPeers()...) {
		port, err := once(b, "dns "+s.name, func() (string, error) { return s.start(ctx, b) })
		if errors.Is(err, errMissing) {
			b.progress("  without %s: %v", s.name, err)
			continue
		} else if err != nil {
			return result{}, err
		}
		sides = append(sides, contender{s.name, b.dnsperf(port, args...)})
	}
	if len(sides) < 2 {
		return result{}, missing("every other DNS server", "scripts/install-peers installs unbound and dnsmasq")
	}
	scores := make([][]float64, len(sides))
	for range 3 {
		for i, s := range sides[1:] {
			got, err := s.load(ctx)
			if err != nil {
				return result{}, fmt.Errorf("%s: %w", s.name, err)
			}
			scores[i+1] = append(scores[i+1], score(got))
		}
	}
	best := 1
	for i := range sides[1:] {
		if median(scores[i+1]) > median(scores[best]) {
			best = i + 1
		}
	}
	r, err := b.versus(ctx, sides[0], sides[best])
	r.note = "against " + sides[best].name + ", the best of " + strconv.Itoa(len(sides)-1)
	return r, err
}

// dnsperf returns a load of a server on this port.
func (b *bench) dnsperf(port string, more ...string) func(context.Context) (sample, error) {
	return func(ctx context.Context) (sample, error) {
		queries, err := b.write("queries.txt", dnsQueries)
		if err != nil {
			return sample{}, err
		}
		seconds := strconv.Itoa(max(1, int(b.duration.Round(time.Second)/time.Second)))
		args := append([]string{"-s", "127.0.0.1", "-p", port, "-d", queries, "-l", seconds, "-c", "16", "-e"}, more...)
		return b.observe(ctx, parseDnsperf, "dnsperf", args...)
	}
}

var (
	dnsperfRate  = regexp.MustCompile(`(?m)^\s+Queries per second:\s+([\d.]+)`)
	dnsperfMean  = regexp.MustCompile(`(?m)^\s+Average Latency \(s\):\s+([\d.]+)`)
	dnsperfCodes = regexp.MustCompile(`(?m)^\s+Response codes:\s+NOERROR \d+ \(100.00%\)`)
	dnsperfLost  = regexp.MustCompile(`(?m)^\s+Queries lost:\s+\d+ \(0.0\d%\)`)
)

// parseDnsperf reads the report of dnsperf. It has a percentile only if it has each
// query (-v); otherwise the mean stands for that.
func parseDnsperf(out string) (sample, error) {
	rate, mean := dnsperfRate.FindStringSubmatch(out), dnsperfMean.FindStringSubmatch(out)
	if rate == nil || mean == nil || !dnsperfCodes.MatchString(out) || !dnsperfLost.MatchString(out) {
		return sample{}, errors.New("no rate, queries that were lost or answers with an error")
	}
	perSecond, err := strconv.ParseFloat(rate[1], 64)
	if err != nil {
		return sample{}, err
	}
	seconds, err := strconv.ParseFloat(mean[1], 64)
	if err != nil {
		return sample{}, err
	}
	var each []float64
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "> ") {
			continue
		}
		line = strings.TrimSpace(line)
		one, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
		if err != nil {
			return sample{}, err
		}
		each = append(each, one)
	}
	if len(each) > 0 {
		seconds = quantiles(each, 0.99)[0]
	}
	return sample{rate: perSecond, p99: time.Duration(seconds * float64(time.Second))}, nil
}

// answersDNS returns a function that checks whether a server has all records.
func answersDNS(port string) func() error {
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		r := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
		}}
		hosts, err := r.LookupNetIP(ctx, "ip4", dnsName+".")
		if err != nil {
			return err
		}
		_, targets, err := r.LookupSRV(ctx, "", "", dnsName+".")
		if err == nil && (len(hosts) != dnsInstances || len(targets) != dnsInstances) {
			err = fmt.Errorf("%d addresses and %d targets, %d expected", len(hosts), len(targets), dnsInstances)
		}
		return err
	}
}

// startServing starts a DNS server whose configuration has %[1]s for the port, and
// then the records.
func (b *bench) startServing(ctx context.Context, program, pkg, config string, record func(i int) string, args ...string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", missing(program, pkg)
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf(config, ports[0])
	for i := range dnsInstances {
		text += record(i + 1)
	}
	file, err := b.write(program+".conf", text)
	if err != nil {
		return "", err
	}
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.Replace(args[i], "FILE", file, 1)
	}
	_, err = b.start(ctx, answersDNS(ports[0]), path, args...)
	return ports[0], err
}

func startNodeForDNS(ctx context.Context, b *bench) (string, error) {
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return "", err
	}
	services := "services:\n  - name: web\n    instances:\n"
	for i := range dnsInstances {
		services += fmt.Sprintf("      - {id: web-%[1]d, address: 10.0.0.%[1]d, port: 8080, health: passing}\n", i+1)
	}
	file, err := b.write("dns-services.yaml", services)
	if err != nil {
		return "", err
	}
	if _, err := b.startNode(ctx, "dns", "  - {name: files, type: file, path: "+file+"}\n", `dns: {listen: "127.0.0.1:`+ports[0]+`"}`); err != nil {
		return "", err
	}
	wait, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	return ports[0], poll(wait, answersDNS(ports[0]))
}

// unboundConfig makes unbound answer from its own records, which takes it less
// time than its cache, and never ask anybody. One thread is right for one core.
const unboundConfig = `server:
  interface: 127.0.0.1
  port: %[1]s
  do-daemonize: no
  username: ""
  chroot: ""
  directory: ""
  pidfile: ""
  use-syslog: no
  verbosity: 0
  num-threads: 1
  so-rcvbuf: 4m
  so-sndbuf: 4m
  module-config: "iterator"
  minimal-responses: yes
  rrset-roundrobin: yes
  local-zone: "." refuse
  local-zone: "consul." static
remote-control:
  control-enable: no
server:
`

func startUnbound(ctx context.Context, b *bench) (string, error) {
	return b.startServing(ctx, "unbound", "scripts/install-peers installs unbound", unboundConfig, func(i int) string {
		return fmt.Sprintf("  local-data: '%[1]s. 5 IN A 10.0.0.%[2]d'\n  local-data: '%[1]s. 5 IN SRV 1 1 8080 0a00000%[2]d.addr.dc1.consul.'\n"+
			"  local-data: '0a00000%[2]d.addr.dc1.consul. 5 IN A 10.0.0.%[2]d'\n", dnsName, i)
	}, "-d", "-c", "FILE")
}

// dnsmasqConfig makes dnsmasq answer from its own records only.
const dnsmasqConfig = `port=%[1]s
listen-address=127.0.0.1
bind-interfaces
no-resolv
no-hosts
no-poll
cache-size=10000
local-ttl=5
local=/consul/
pid-file=
user=
`

func startDnsmasq(ctx context.Context, b *bench) (string, error) {
	return b.startServing(ctx, "dnsmasq", "scripts/install-peers installs dnsmasq-base", dnsmasqConfig, func(i int) string {
		return fmt.Sprintf("host-record=%[1]s,10.0.0.%[2]d\nsrv-host=%[1]s,0a00000%[2]d.addr.dc1.consul,8080,1,1\nhost-record=0a00000%[2]d.addr.dc1.consul,10.0.0.%[2]d\n", dnsName, i)
	}, "-k", "-C", "FILE")
}

// coreDNSConfig makes CoreDNS answer from a zone in memory, through its cache.
const coreDNSConfig = `consul.:%[1]s {
	bind 127.0.0.1
	cache 3600
	file %[2]s
}
`

func startCoreDNS(ctx context.Context, b *bench) (string, error) {
	zone := "$ORIGIN consul.\n$TTL 5\n@ IN SOA ns hostmaster 1 3600 600 86400 5\n@ IN NS ns\nns IN A 127.0.0.1\n"
	for i := range dnsInstances {
		zone += fmt.Sprintf("web.service IN A 10.0.0.%[1]d\nweb.service IN SRV 1 1 8080 0a00000%[1]d.addr.dc1\n0a00000%[1]d.addr.dc1 IN A 10.0.0.%[1]d\n", i+1)
	}
	file, err := b.write("consul.zone", zone)
	if err != nil {
		return "", err
	}
	config := strings.ReplaceAll(coreDNSConfig, "%[2]s", file)
	return b.startServing(ctx, "coredns", "go install github.com/coredns/coredns@v1.15.0 builds it", config, func(int) string { return "" },
		"-conf", "FILE")
}
