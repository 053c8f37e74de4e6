package main

import (
	"context"
	"errors"
	"fmt"
	"math"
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
	start func(context.Context, *bench) (server *process, port string, err error)
}

var (
	dnsNode  = dnsServer{"edgecache", startNodeForDNS}
	dnsPeers = []dnsServer{{"unbound", startUnbound}, {"dnsmasq", startDnsmasq}, {"CoreDNS", startCoreDNS}}
)

// dnsContest compares the node with the fastest of the peers that are installed.
func dnsContest() contest {
	c := contest{ours: dnsNode.entrant}
	for _, s := range dnsPeers {
		c.peers = append(c.peers, s.entrant)
	}
	return c
}

func (s dnsServer) entrant(ctx context.Context, b *bench) (*entrant, error) {
	server, port, err := s.start(ctx, b)
	return &entrant{name: s.name, server: server, load: func(int) (generator, error) {
		args, err := b.dnsperfArgs(port, time.Hour, "-q", dnsUnderWay)
		return generator{"dnsperf", "dnsperf", args, dnsAnswers}, err
	}}, err
}

// dnsP99 compares the 99th percentiles of the node and the quickest peer, at a
// rate that each of them can take.
func dnsP99(ctx context.Context, b *bench) (result, error) {
	if err := b.need("dnsperf", "dnsperf"); err != nil {
		return result{}, err
	}
	ours, err := dnsNode.paced(ctx, b)
	if err != nil {
		return result{}, err
	}
	var quickest contender
	least := math.Inf(1)
	for _, s := range dnsPeers {
		theirs, err := s.paced(ctx, b)
		if errors.Is(err, errMissing) {
			continue
		} else if err != nil {
			return result{}, err
		}
		var times []float64
		for range 3 {
			got, err := theirs.load(ctx)
			if err != nil {
				return result{}, fmt.Errorf("%s: %w", s.name, err)
			}
			times = append(times, float64(got.p99))
		}
		if median(times) < least {
			quickest, least = theirs, median(times)
		}
	}
	if quickest.load == nil {
		return result{}, missing("every other DNS server", "scripts/install/peers installs unbound and dnsmasq")
	}
	r, err := b.versus(ctx, ours, quickest)
	if err == nil {
		r.overP99()
	}
	r.note = "against " + quickest.name
	return r, err
}

// paced starts the server, whose load sends 10 000 queries a second.
func (s dnsServer) paced(ctx context.Context, b *bench) (contender, error) {
	_, port, err := s.start(ctx, b)
	if err != nil {
		return contender{}, err
	}
	args, err := b.dnsperfArgs(port, b.duration, "-v", "-Q", "10000")
	return contender{s.name, func(ctx context.Context) (sample, error) { return b.observe(ctx, parseDnsperf, "dnsperf", args...) }}, err
}

func (b *bench) dnsperfArgs(port string, duration time.Duration, more ...string) ([]string, error) {
	queries, err := b.write("queries.txt", dnsQueries)
	seconds := strconv.Itoa(max(1, int(duration.Round(time.Second)/time.Second)))
	return append([]string{"-s", "127.0.0.1", "-p", port, "-d", queries, "-l", seconds, "-c", "16", "-e"}, more...), err
}

// dnsAnswers returns how many answers the report of dnsperf counts.
func dnsAnswers(out string) (float64, error) {
	if _, err := parseDnsperf(out); err != nil {
		return 0, err
	}
	return strconv.ParseFloat(dnsperfCodes.FindStringSubmatch(out)[1], 64)
}

var (
	dnsperfRate  = regexp.MustCompile(`(?m)^\s+Queries per second:\s+([\d.]+)`)
	dnsperfMean  = regexp.MustCompile(`(?m)^\s+Average Latency \(s\):\s+([\d.]+)`)
	dnsperfCodes = regexp.MustCompile(`(?m)^\s+Response codes:\s+NOERROR (\d+) \(100.00%\)`)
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
func (b *bench) startServing(ctx context.Context, program, pkg, config string, record func(i int) string, args ...string) (*process, string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return nil, "", missing(program, pkg)
	}
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	text := fmt.Sprintf(config, ports[0])
	for i := range dnsInstances {
		text += record(i + 1)
	}
	file, err := b.write(program+".conf", text)
	if err != nil {
		return nil, "", err
	}
	args = slices.Clone(args)
	for i := range args {
		args[i] = strings.Replace(args[i], "FILE", file, 1)
	}
	server, err := b.start(ctx, answersDNS(ports[0]), path, args...)
	return server, ports[0], err
}

func startNodeForDNS(ctx context.Context, b *bench) (*process, string, error) {
	ports, err := registrytest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	services := "services:\n  - name: web\n    instances:\n"
	for i := range dnsInstances {
		services += fmt.Sprintf("      - {id: web-%[1]d, address: 10.0.0.%[1]d, port: 8080, health: passing}\n", i+1)
	}
	file, err := b.write("dns-services.yaml", services)
	if err != nil {
		return nil, "", err
	}
	n, err := b.startNode(ctx, "dns", "  - {name: files, type: file, path: "+file+"}\n", `dns: {listen: "127.0.0.1:`+ports[0]+`", udp_answer_limit: 0}`)
	if err != nil {
		return nil, "", err
	}
	wait, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	return n.process, ports[0], poll(wait, answersDNS(ports[0]))
}

// unboundConfig makes unbound answer from its own records, which takes it less
// time than its cache, and never ask anybody. One thread is right for one core.
// It need not rotate its records.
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
  rrset-roundrobin: no
  local-zone: "." refuse
  local-zone: "consul." static
remote-control:
  control-enable: no
server:
`

func startUnbound(ctx context.Context, b *bench) (*process, string, error) {
	return b.startServing(ctx, "unbound", "scripts/install/peers installs unbound", unboundConfig, func(i int) string {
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

func startDnsmasq(ctx context.Context, b *bench) (*process, string, error) {
	return b.startServing(ctx, "dnsmasq", "scripts/install/peers installs dnsmasq-base", dnsmasqConfig, func(i int) string {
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

func startCoreDNS(ctx context.Context, b *bench) (*process, string, error) {
	zone := "$ORIGIN consul.\n$TTL 5\n@ IN SOA ns hostmaster 1 3600 600 86400 5\n@ IN NS ns\nns IN A 127.0.0.1\n"
	for i := range dnsInstances {
		zone += fmt.Sprintf("web.service IN A 10.0.0.%[1]d\nweb.service IN SRV 1 1 8080 0a00000%[1]d.addr.dc1\n0a00000%[1]d.addr.dc1 IN A 10.0.0.%[1]d\n", i+1)
	}
	file, err := b.write("consul.zone", zone)
	if err != nil {
		return nil, "", err
	}
	config := strings.ReplaceAll(coreDNSConfig, "%[2]s", file)
	return b.startServing(ctx, "coredns", "go install github.com/coredns/coredns@v1.15.0 builds it", config, func(int) string { return "" },
		"-conf", "FILE")
}
