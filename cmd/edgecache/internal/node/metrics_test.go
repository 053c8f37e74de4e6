package node

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestEveryMetricIsDocumentedAndEveryDocumentedOneExists(t *testing.T) {
	want := map[string]string{requestSeconds: "histogram ", sampleSeconds: "histogram ", delaySeconds: "histogram "}
	for _, f := range families() {
		kind := "gauge"
		if f.kind == counter {
			kind = "counter"
		}
		want[f.name] = kind + " " + strings.Join(f.labels, " ")
	}
	got := documented(t)
	for name, is := range want {
		if got[name] != is {
			t.Errorf("docs/reference/metrics.md says %q of %s, want %q", got[name], name, is)
		}
	}
	for name := range got {
		if want[name] == "" {
			t.Errorf("docs/reference/metrics.md lists %s, which does not exist", name)
		}
	}
}

func TestMetricNamesFollowTheRule(t *testing.T) {
	for _, f := range families() {
		if total := strings.HasSuffix(f.name, "_total"); total != (f.kind == counter) {
			t.Errorf("%s: counters, and only they, end in _total", f.name)
		}
		if part := strings.Split(f.name, "_"); !slices.Contains([]string{"cache", "store", "gossip", "leaves", "parent", "registry", "plugins", "http", "dns", "nacos", "mirror", "feed", "audit", "node"}, part[1]) {
			t.Errorf("%s: no package %s", f.name, part[1])
		}
	}
}

func (f fleetNode) scrape(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	if _, err := f.metrics.write(&text, ""); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestTheMetricOfReadinessSaysWhatReadyzSays(t *testing.T) {
	t.Parallel()
	expect := func(n fleetNode, status, value string) {
		t.Helper()
		n.awaitAnswer(t, "/readyz", "^"+status)
		if want := "\nedgecache_node_ready " + value + "\n"; !strings.Contains(n.scrape(t), want) {
			t.Errorf("%s: /readyz answers %s, and the metrics lack %q", n.options.Name, status, want)
		}
	}
	alone := openFleetNode(t, "alone", openPort)
	expect(alone, "200", "1")
	orphan := openFleetNode(t, "orphan", fmt.Sprintf("%sparent: {address: [%q]}\n", openPort, alone.Addrs().HTTP))
	testkit.Until(t, "a ready cache", func() bool { ready, _ := orphan.cache.Ready(); return ready })
	expect(orphan, "503", "0")
	alone.draining.Store(true)
	expect(alone, "503", "0")
}

func TestTheCertificateOfEveryPortHasAMetric(t *testing.T) {
	t.Parallel()
	ports := map[string]string{"http.tls": "data", "admin.tls": "admin", "gossip.tls": "peers", "leaves.tls": "leaves", "nacos.tls": "nacos", "registries.m.listen_tls": "mirrors"}
	ca, end := testkit.NewAuthority(t, "ca"), time.Now().Add(time.Hour).Truncate(time.Second)
	source, want := config.Source{File: "test.yaml", Sets: []string{"node.data_dir=" + t.TempDir(), "gossip.tls.ca=" + ca.CertFile}}, []string{}
	for section, port := range ports {
		end = end.Add(time.Minute)
		cert := ca.Issue(t, port, func(c *x509.Certificate) { c.NotAfter = end })
		source.Sets = append(source.Sets, section+".cert="+cert.CertFile, section+".key="+cert.KeyFile)
		want = append(want, fmt.Sprintf("edgecache_node_certificate_end_timestamp_seconds{port=%q} %g\n", port, float64(end.Unix())))
	}
	const anyPort = `"127.0.0.1:0"`
	cfg, _, err := source.Parse(fmt.Appendf(nil, "{http: {listen: %[1]s}, admin: {listen: %[1]s}, nacos: {listen: %[1]s}, gossip: {peer_listen: %[1]s}, "+
		"registries: [{name: m, type: http, address: %[2]q, listen: %[1]s}]}", anyPort, originOf(t, "")))
	if err != nil {
		t.Fatal(err)
	}
	ofClients := []string{"oidc.tls", "plugins.download.tls", "registries.m.tls", "registries.m.auth.oauth2.tls"}
	for _, key := range cfg.Keys() {
		if section, ok := strings.CutSuffix(key, ".cert"); ok && ports[section] == "" && !slices.Contains(ofClients, section) {
			t.Errorf("%s has no label in the metric", key)
		}
	}
	metrics := fleetNode{Node: openNode(t, cfg, Options{})}.scrape(t)
	for _, line := range want {
		if !strings.Contains(metrics, line) {
			t.Errorf("the metrics lack %s", line)
		}
	}
}

// documented returns the metrics in docs/reference/metrics.md, with their types and
// labels.
func documented(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, row := range testkit.ManualRows(t, "reference/metrics.md", "| name | type | labels | meaning |") {
		name := strings.Trim(row[0], "`")
		if out[name] != "" {
			t.Errorf("docs/reference/metrics.md has %s twice", name)
		}
		out[name] = row[1] + " " + strings.Join(testkit.CodeSpans(row[2]), " ")
	}
	return out
}
