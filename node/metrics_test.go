package node

import (
	"crypto/x509"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

var update = flag.Bool("update", false, "write the manual's tables of metrics")

func TestTheManualHasEveryMetric(t *testing.T) {
	const histogram = " A histogram."
	rows := []string{metricRow(requestSeconds, nil, requestHelp+histogram), metricRow(sampleSeconds, nil, sampleHelp+histogram), metricRow(delaySeconds, nil, delayHelp+histogram)}
	for _, f := range families() {
		rows = append(rows, metricRow(f.name, f.labels, f.help))
	}
	slices.Sort(rows)
	text := ""
	for _, section := range []struct{ title, parts string }{
		{"Registries and feeds", "registry feed"}, {"Mirrors", "mirror"}, {"Cache", "cache"}, {"HTTP and DNS", "http dns"}, {"Clients of Nacos", "nacos"},
		{"Cluster and leaves", "cluster gossip leaves parent"}, {"Disk", "store"}, {"Plugins", "plugins"}, {"Node", "node audit"},
	} {
		text += "\n## " + section.title + "\n\n| metric | meaning |\n|---|---|\n"
		for part := range strings.FieldsSeq(section.parts) {
			for _, row := range rows {
				if strings.HasPrefix(row, "| `edgecache_"+part+"_") {
					text += row
				}
			}
		}
	}
	for _, row := range rows {
		if !strings.Contains(text, row) {
			t.Errorf("no section takes %s", row)
		}
	}
	testkit.Generated(t, "reference/metrics.md", "go test ./node -run Manual -update", text, *update)
}

func metricRow(name string, labels []string, help string) string {
	if len(labels) > 0 {
		name += "{" + strings.Join(labels, ",") + "}"
	}
	return fmt.Sprintf("| `%s` | %s |\n", name, testkit.Prose(help))
}

func TestMetricNamesFollowTheRule(t *testing.T) {
	for _, f := range families() {
		if total := strings.HasSuffix(f.name, "_total"); total != (f.kind == counter) {
			t.Errorf("%s: counters, and only they, end in _total", f.name)
		}
		if part := strings.Split(f.name, "_"); !slices.Contains([]string{"cache", "store", "cluster", "gossip", "leaves", "parent", "registry", "plugins", "http", "dns", "nacos", "mirror", "feed", "audit", "node"}, part[1]) {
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
