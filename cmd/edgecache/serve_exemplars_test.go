package main

import (
	"encoding/hex"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// scrape gets the metrics as Prometheus does, which prefers OpenMetrics.
func scrape(t *testing.T, s *served) (mediaType, body string) {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, s.base+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", "application/openmetrics-text;version=1.0.0;q=0.5,application/openmetrics-text;version=0.0.1;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2")
	res, err := s.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("metrics: %s, %v", res.Status, err)
	}
	return res.Header.Get("Content-Type"), string(text)
}

var exemplarLine = regexp.MustCompile(`(?m)^edgecache_http_request_seconds_bucket\{le="[^"]+"\} \d+ # \{trace_id="([0-9a-f]{32})"\} \S+ \S+$`)

func TestAScrapeNamesTracesOfLookups(t *testing.T) {
	otlp := newReceiver(t)
	config := testkit.Files(t, "edgecache.yaml", twoPorts+"tracing: {endpoint: \""+otlp.URL+"\", sample: 100%}\n"+
		"registries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile)
	s := startServe(t, "--config", config)
	if status, body := s.request("GET", s.data+"/v1/services/web"); status != 200 {
		t.Fatalf("lookup: %d %s", status, body)
	}
	mediaType, body := scrape(t, s)
	found := exemplarLine.FindStringSubmatch(body)
	if found == nil || !strings.HasPrefix(mediaType, "application/openmetrics-text; version=1.0.0") || !strings.HasSuffix(body, "\n# EOF\n") {
		t.Fatalf("no exemplar in %s\n%s", mediaType, body)
	}
	if _, body := s.request("GET", s.base+"/metrics"); strings.Contains(body, "trace_id") || strings.Contains(body, "# EOF") {
		t.Errorf("the text format has exemplars:\n%s", body)
	}
	s.end(0) // this sends the last spans
	otlp.mu.Lock()
	defer otlp.mu.Unlock()
	if lookup := otlp.spans["lookup"]; lookup == nil || hex.EncodeToString(lookup.TraceId) != found[1] {
		t.Errorf("the exemplar names trace %s, and the span is %v", found[1], lookup)
	}
}

func TestOnlyTracedNodesSpeakOpenMetrics(t *testing.T) {
	s := startServe(t, "--config", testkit.Files(t, "edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile))
	if mediaType, body := scrape(t, s); mediaType != "text/plain; version=0.0.4; charset=utf-8" || strings.Contains(body, "# EOF") {
		t.Errorf("metrics in %s", mediaType)
	}

	otlp := newReceiver(t)
	s = startServe(t, "--config", testkit.Files(t, "edgecache.yaml", twoPorts+"tracing: {endpoint: \""+otlp.URL+"\", sample: 0%}\n"+
		"registries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile))
	_, _ = s.request("GET", s.data+"/v1/services/web")
	if _, body := scrape(t, s); exemplarLine.MatchString(body) {
		t.Errorf("a lookup that was not sampled has an exemplar:\n%s", body)
	}
}
