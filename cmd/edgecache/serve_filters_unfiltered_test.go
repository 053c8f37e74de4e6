package main

import (
	"bufio"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// openRequest sends a request with a body of JSON. The answer ends with the test at the latest.
func openRequest(t *testing.T, method, url, token, body string) *http.Response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Edgecache-Zone", "eu-1b")
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return resp
}

func textOf(t *testing.T, resp *http.Response) string {
	t.Helper()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEachProtocolTellsThatAnAnswerIsUnfiltered(t *testing.T) {
	t.Parallel()
	ports := strings.Replace(twoPorts, "http: {", "http: {faces: [consul, prometheus], ", 1)
	s := startServe(t, "--config", testkit.Files(t, "edgecache.yaml", ports+"registries: [{name: files, type: file, path: DIR/zones.yaml, warm: all}]\n"+
		"filters: ["+brokenFilter("broken", "moody", "open")+"]\n", "zones.yaml", zonesFile))
	waitForWeb(t, s)
	testkit.Until(t, "the services are listed", func() bool { status, _ := s.request("GET", s.data+"/v1/catalog/services"); return status == 200 })
	for range 2 { // the second time, bodies of all services are shared
		for _, path := range []string{"/v1/health/service/web", "/v1/catalog/services", "/v1/catalog/nodes"} {
			if resp := openRequest(t, "GET", s.data+path, "", ""); resp.Header.Get("Edgecache-Filter") != "broken=skipped" {
				t.Errorf("%s: %d %v", path, resp.StatusCode, resp.Header)
			}
		}
	}
	const field = `{"unfiltered":["broken"],`
	if body := textOf(t, openRequest(t, "POST", s.data+"/v1/lookup", "", `{"services":[{"name":"web"}]}`)); !strings.Contains(body, field+`"status":200`) {
		t.Errorf("batch: %s", body)
	}
	watch := openRequest(t, "GET", s.data+"/v1/watch?service=web", "", "")
	lines := bufio.NewScanner(watch.Body)
	for lines.Scan() && !strings.Contains(lines.Text(), `"id":"w1"`) {
	}
	if !strings.HasPrefix(lines.Text(), "data: "+field+`"age_ms"`) {
		t.Errorf("watch: %s", lines.Text())
	}
	watch.Body.Close()
	if _, body := s.request("GET", s.base+"/readyz"); !strings.Contains(body, "filter broken: its breaker is open for web, so answers are unfiltered") {
		t.Errorf("readyz: %s", body)
	}
	if _, body := s.request("GET", s.base+"/metrics"); !strings.Contains(body, `edgecache_plugins_unfiltered_total{plugin="broken"} `) || strings.Contains(body, `unfiltered_total{plugin="broken"} 0`) {
		t.Error("the metrics count no unfiltered answers")
	}
	s.end(0)
}

func TestWhatFiltersDropAndSayIsOnlyForThoseWithTheRight(t *testing.T) {
	t.Parallel()
	tokens := fmt.Sprintf("tokens: [{name: root, sha256: %x, scopes: [admin]}, {name: eye, sha256: %x, scopes: [read]}, {name: few, sha256: %x, scopes: [read], read: [files/web]}], ",
		sha256.Sum256([]byte("root")), sha256.Sum256([]byte("eye")), sha256.Sum256([]byte("few")))
	s := startServe(t, "--config", testkit.Files(t, "edgecache.yaml", strings.Replace(twoPorts, "admin: {", "admin: {"+tokens, 1)+"registries: [{name: files, type: file, path: DIR/zones.yaml, warm: all}]\n"+
		"filters: ["+zoneFilter(true)+", "+brokenFilter("broken", "trap-divide", "closed")+"]\n", "zones.yaml", zonesFile))
	waitForWeb(t, s)
	for token, want := range map[string]string{
		"root": `"filters":[{"filter":"zone","outcome":"applied","dropped":["w1","w3"]},{"filter":"broken","outcome":"failed","error":"`,
		"eye":  `"filters":[{"filter":"zone","outcome":"applied"},{"filter":"broken","outcome":"failed"}]`,
		"few":  `"error":"web: filter failed: broken has given no verdict; `,
	} {
		if body := textOf(t, openRequest(t, "GET", s.base+"/v1/explanations/web", token, "")); !strings.Contains(body, want) {
			t.Errorf("%s gets %s\nwant %s", token, body, want)
		}
	}
	s.end(0)
}
