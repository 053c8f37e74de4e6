package node

import (
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/registry"
)

// A family is one metric, with the function that reads its values from a
// snapshot. The manual's tables are written from these.
type family struct {
	name   string
	kind   prometheus.ValueType
	help   string
	labels []string
	read   func(s *snapshot, emit emit)
}

type emit func(value float64, labels ...string)

// A snapshot has the state of all packages at one scrape.
type snapshot struct {
	node        *Node
	cache       cache.Stats
	replication cache.ReplicationStats
	memory      registry.MemoryStatus
	store       *storeSnapshot // nil: the node has no disk
	members     []registry.MemberStatus
	memberlist  gossip.MemberlistStats
	registries  []registry.RegistryStatus
	coverage    []registry.Coverage
	feeds       []registry.FeedStatus
	plugins     []registry.PluginStatus
	http        httpd.Stats
	dns         dns.Stats
	nacos       nacos.Stats
	mirrors     map[string]server.Stats
	ready       bool
	faults      []registry.Fault
}

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

// These are the names and the help texts of the histograms.
const (
	requestSeconds = "edgecache_http_request_duration_seconds"
	sampleSeconds  = "edgecache_http_request_seconds"
	delaySeconds   = "edgecache_gossip_delay_seconds"

	requestHelp = "Time of requests to the data and admin ports, waiting included; estimated from a sample."
	sampleHelp  = "Time of one request in 64, so not for rates."
	delayHelp   = "Time until a member confirmed an invalidation; a sample under load."
)

// families returns all metrics, except for the histograms and those of the Go
// runtime and the process.
func families() []family {
	return slices.Concat(cacheFamilies(), persistFamilies(), storeFamilies(), gossipFamilies(), fleetFamilies(), registryFamilies(), coverageFamilies(), freezeFamilies(), feedFamilies(), pluginFamilies(), httpFamilies(), dnsFamilies(), nacosFamilies(), mirrorFamilies(), auditFamilies(), nodeFamilies())
}

func httpFamilies() []family {
	return []family{
		{"edgecache_http_requests_total", counter, "Requests by class of status, and by route: `lookup`, `list`, `batch`, `watch`, `health`, `face` (other protocols), `admin`, `write`, `other`.", []string{"route", "status"}, func(s *snapshot, e emit) {
			for _, r := range s.http.Requests {
				e(float64(r.Count), r.Route, strconv.Itoa(r.Status)+"xx")
			}
		}},
		one("edgecache_http_malformed_total", counter, "Requests that could not be read.", func(s *snapshot) float64 { return float64(s.http.Malformed) }),
		one("edgecache_http_limited_total", counter, "Requests answered 429.", func(s *snapshot) float64 { return float64(s.http.Limited) }),
		one("edgecache_http_refused_total", counter, "Connections refused by a limit.", func(s *snapshot) float64 { return float64(s.http.Refused) }),
		one("edgecache_http_stalled_bytes", gauge, "Memory of the clients that keep the node waiting, on all ports.", func(s *snapshot) float64 { return float64(s.http.Stalled) }),
		one("edgecache_http_dropped_total", counter, "Stalled clients that lost their connections, because together they held too much memory.", func(s *snapshot) float64 { return float64(s.http.Dropped) }),
		one("edgecache_http_panics_total", counter, "Requests that hit a defect.", func(s *snapshot) float64 { return float64(s.http.Panics) }),
		one("edgecache_http_connections", gauge, "Open connections of both ports.", func(s *snapshot) float64 { return float64(s.http.Connections) }),
		one("edgecache_http_waiters", gauge, "Blocking lookups and watches.", func(s *snapshot) float64 { return float64(s.http.Waiters) }),
		one("edgecache_http_watches", gauge, "Watches of clients.", func(s *snapshot) float64 { return float64(s.http.Watches) }),
	}
}

func dnsFamilies() []family {
	return []family{
		{"edgecache_dns_queries_total", counter, "DNS queries.", nil, func(s *snapshot, e emit) { e(float64(s.dns.Queries)) }},
		{"edgecache_dns_failed_total", counter, "Queries answered with SERVFAIL.", nil, func(s *snapshot, e emit) { e(float64(s.dns.Failed)) }},
		{"edgecache_dns_refused_total", counter, "Queries and connections dropped because too many waited.", nil, func(s *snapshot, e emit) { e(float64(s.dns.Refused)) }},
	}
}

func auditFamilies() []family {
	return []family{
		one("edgecache_audit_lines_total", counter, "Lines written to the audit log.", func(s *snapshot) float64 { return float64(s.node.audit.Stats().Written) }),
		one("edgecache_audit_lost_total", counter, "Lines lost to a full, broken or slow disk.", func(s *snapshot) float64 { return float64(s.node.audit.Stats().Lost) }),
	}
}

func nodeFamilies() []family {
	return []family{
		{"edgecache_node_info", gauge, "Always 1, with the name and the version of the node, and the flags with which a command on its machine reaches it.", []string{"node", "version", "flags"}, func(s *snapshot, e emit) {
			e(1, s.node.options.Name, s.node.version, s.node.flags())
		}},
		one("edgecache_node_ready", gauge, "1 while `/readyz` answers 200.", func(s *snapshot) float64 { return truth(s.ready) }),
		{"edgecache_node_fault", gauge, "1 for each present fault.", []string{"kind", "subject"}, func(s *snapshot, e emit) {
			for id := range byID(s.faults) {
				e(1, string(id.kind), id.subject)
			}
		}},
		one("edgecache_node_uptime_seconds", gauge, "Time since the start.", func(s *snapshot) float64 { return time.Since(s.node.started).Seconds() }),
		{"edgecache_node_certificate_end_timestamp_seconds", gauge, "When a port's certificate expires, or `+Inf`: `data`, `admin`, `peers`, `leaves`, `nacos`, `mirrors` (the earliest).", []string{"port"}, func(s *snapshot, e emit) {
			for port, end := range s.certificateEnds() {
				e(ending(end), port)
			}
		}},
		one("edgecache_node_certificates_ending", gauge, "Files and domains with a certificate that expires soon, or has expired.", func(s *snapshot) float64 {
			return float64(len(fault.Select(s.node.certificateFaults(), "", fault.CertificateEnds)))
		}),
		one("edgecache_node_oidc_failing", gauge, "1 while the OIDC issuer's keys cannot be renewed.", func(s *snapshot) float64 {
			return truth(s.node.verifier != nil && s.node.verifier.Fault() != "")
		}),
		{"edgecache_node_reloads_total", counter, "Reloads of the configuration: `done`, `refused`.", []string{"result"}, func(s *snapshot, e emit) {
			e(float64(s.node.reloads.done.Load()), "done")
			e(float64(s.node.reloads.refused.Load()), "refused")
		}},
	}
}

// certificateEnds returns when the certificate that each port shows ends. The time is zero
// for a port that is off or has no TLS. A test compares this list with the configuration's keys.
func (s *snapshot) certificateEnds() map[string]time.Time {
	n := s.node
	return map[string]time.Time{
		"data":    s.http.DataCertificate,
		"admin":   s.http.AdminCertificate,
		"peers":   endOf(n.gossip, (*gossip.Node).CertificateEnd),
		"leaves":  endOf(n.parent, (*link.Parent).CertificateEnd),
		"nacos":   endOf(n.nacos, (*nacos.Server).CertificateEnd),
		"mirrors": n.mirrors.certificateEnd(),
	}
}

func endOf[T any](server *T, end func(*T) time.Time) time.Time {
	if server == nil {
		return time.Time{}
	}
	return end(server)
}

// ending returns the Unix time at which something ends; zero: never.
func ending(at time.Time) float64 {
	if at.IsZero() {
		return math.Inf(1)
	}
	return float64(at.Unix())
}

// one returns a metric that has a single value.
func one(name string, kind prometheus.ValueType, help string, value func(*snapshot) float64) family {
	return family{name, kind, help, nil, func(s *snapshot, e emit) { e(value(s)) }}
}

// each returns a metric that has a value for each registry.
func each(name string, kind prometheus.ValueType, help string, value func(*registry.RegistryStatus) (float64, bool)) family {
	return family{name, kind, help, []string{"registry"}, func(s *snapshot, e emit) {
		for i := range s.registries {
			if v, ok := value(&s.registries[i]); ok {
				e(v, s.registries[i].Name)
			}
		}
	}}
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// A metrics is a Prometheus collector, which reads the statistics of all
// packages.
type metrics struct {
	node     *Node
	families []family
	descs    []*prometheus.Desc
	latency  *prometheus.Desc
	sample   *prometheus.Desc
	delay    *prometheus.Desc
	gatherer *prometheus.Registry
}

func newMetrics(n *Node) *metrics {
	m := &metrics{node: n, families: families(), gatherer: prometheus.NewRegistry()}
	for _, f := range m.families {
		m.descs = append(m.descs, prometheus.NewDesc(f.name, f.help, f.labels, nil))
	}
	m.latency = prometheus.NewDesc(requestSeconds, requestHelp, nil, nil)
	m.sample = prometheus.NewDesc(sampleSeconds, sampleHelp, nil, nil)
	m.delay = prometheus.NewDesc(delaySeconds, delayHelp, nil, nil)
	m.gatherer.MustRegister(m, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range m.descs {
		out <- d
	}
	out <- m.latency
	out <- m.sample
	out <- m.delay
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(out chan<- prometheus.Metric) {
	s := &snapshot{
		node: m.node, cache: m.node.cache.Stats(), replication: m.node.cache.Replication(), memory: m.node.cache.Memory(),
		members: m.node.Members(), memberlist: m.node.memberlist(), registries: m.node.cache.Registries(), feeds: m.node.feeds.status(), plugins: m.node.plugins.Status(), http: m.node.server.Stats(),
	}
	s.ready, s.faults = m.node.ready()
	s.coverage = m.node.Coverage()
	if m.node.dns != nil {
		s.dns = m.node.dns.Stats()
	}
	if m.node.nacos != nil {
		s.nacos = m.node.nacos.Stats()
	}
	s.mirrors = map[string]server.Stats{}
	for _, p := range m.node.mirrors.list() {
		s.mirrors[p.name] = p.server.Stats()
	}
	if disk := m.node.disk; disk != nil {
		s.store = &storeSnapshot{disk.Status(), disk.Stats()}
	}
	for i, f := range m.families {
		f.read(s, func(value float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(m.descs[i], f.kind, value, labels...)
		})
	}
	out <- m.node.tracing.lookups.attach(histogram(m.latency, s.http.Latency.Estimated()))
	out <- m.node.tracing.lookups.attach(histogram(m.sample, s.http.Latency))
	delays := gossip.Delays{}
	if m.node.gossip != nil {
		delays = m.node.gossip.Delays()
	}
	out <- prometheus.MustNewConstHistogram(m.delay, delays.Count, delays.Sum, delays.Buckets)
}

// histogram converts buckets, of which the first ends at 1 µs and each other at
// twice the time of the one before, to Prometheus' cumulative ones.
func histogram(desc *prometheus.Desc, l httpd.Latency) prometheus.Metric {
	buckets, total := map[float64]uint64{}, uint64(0)
	for i, n := range l.Buckets {
		total += n
		if i < len(l.Buckets)-1 {
			buckets[math.Ldexp(1e-6, i)] = total
		}
	}
	return prometheus.MustNewConstHistogram(desc, total, l.Sum.Seconds(), buckets)
}

// textFormat is what every scraper reads.
const textFormat = "text/plain; version=0.0.4; charset=utf-8"

// write writes all metrics, and returns their media type. That is OpenMetrics if
// the header Accept asks for it and lookups are traced, because only that has
// exemplars, and otherwise the text format of Prometheus.
func (m *metrics) write(w io.Writer, accept string) (mediaType string, err error) {
	gathered, err := m.gatherer.Gather()
	if err != nil {
		return "", err
	}
	format := expfmt.Format(textFormat)
	if m.node.tracing.trace != nil {
		asked := expfmt.NegotiateAccept(http.Header{"Accept": {accept}}, expfmt.DefaultOpenMetricsAcceptedFormats()...)
		if asked.FormatType() == expfmt.TypeOpenMetrics {
			format = asked
		}
	}
	e := expfmt.NewEncoder(w, format)
	for _, f := range gathered {
		if err := e.Encode(f); err != nil {
			return "", err
		}
	}
	if c, ok := e.(expfmt.Closer); ok { // OpenMetrics has a last line
		err = c.Close()
	}
	return string(format), err
}
