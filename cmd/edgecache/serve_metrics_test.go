package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAScrapeShowsEveryMetric(t *testing.T) {
	t.Parallel()
	config := testkit.Files(t, "edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: DIR/web.yaml, warm: all},\n"+
		"  {name: api, type: http, address: [\"http://127.0.0.1:1\", \"http://127.0.0.1:2\"], balance: true, listen: \"127.0.0.1:0\"}]\n"+
		"feeds: [{name: changes, type: kafka, address: \"127.0.0.1:1\", topic: changes}]\n"+
		"filters: ["+brokenFilter("broken", "trap-unreachable", "open")+"]\n", "web.yaml", webFile)
	s := startServe(t, "--config", config)
	testkit.Until(t, "enough reads for a forecast", func() bool {
		for range 20 {
			_, _ = s.request("GET", s.data+"/v1/services/web")
		}
		_, body := s.request("GET", s.base+"/metrics")
		return strings.Contains(body, "\nedgecache_registry_coverage_seconds{")
	})
	var status int
	var body string
	testkit.Until(t, "the fault of the feed", func() bool {
		status, body = s.request("GET", s.base+"/metrics")
		return strings.Contains(body, "\nedgecache_node_fault{")
	})
	if status != 200 {
		t.Fatalf("metrics: %d %s", status, body)
	}
	for _, row := range testkit.ManualRows(t, "reference/metrics.md", "| metric | meaning |") {
		name, labels, _ := strings.Cut(strings.Trim(row[0], "`}"), "{")
		label, _, _ := strings.Cut(labels, ",")
		if !strings.Contains(body, "\n# TYPE "+name+" ") {
			t.Errorf("%s is not in the scrape", name)
		}
		// A row that ends in a list after a colon gives the values of its first label. A route
		// has no series until it is asked for.
		if _, list, ok := strings.Cut(row[1], ": `"); ok && label != "route" {
			testkit.SameWords(t, "of "+name+" the value", labelValues(body, name, label), testkit.CodeSpans("`"+list))
		}
	}
	for _, path := range []string{"alerts.yaml", "board.json"} {
		text, err := os.ReadFile("../../deploy/monitoring/" + path)
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`\bedgecache_\w+`).FindAllString(string(text), -1)
		if len(names) < 10 {
			t.Errorf("%s names only %d metrics", path, len(names))
		}
		for _, name := range names {
			if !strings.Contains(body, "\n"+name+"{") && !strings.Contains(body, "\n"+name+" ") {
				t.Errorf("%s names %s, which is not in the scrape", path, name)
			}
		}
	}
	for _, want := range []string{"go_goroutines ", "process_open_fds ", `edgecache_node_info{flags=`, `node="edge-1"`, "edgecache_http_request_seconds_bucket"} {
		if !strings.Contains(body, want) {
			t.Errorf("%s is missing", want)
		}
	}
	s.end(0)
}

// labelValues returns the values that a label of a metric has in a scrape.
func labelValues(scrape, metric, label string) (values []string) {
	for _, found := range regexp.MustCompile(`\n`+metric+`\{.*?`+label+`="([^"]*)"`).FindAllStringSubmatch(scrape, -1) {
		values = append(values, found[1])
	}
	slices.Sort(values)
	return slices.Compact(values)
}
