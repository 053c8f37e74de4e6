package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// One batch asks for many names of a local file. None of them may be answered
// from memory.
func BenchmarkBatchOfLocalNames(b *testing.B) {
	const names = 1000
	var services, asked strings.Builder
	for i := range names {
		fmt.Fprintf(&services, "  - {name: svc-%d, instances: [{address: 10.0.0.1, port: 80}]}\n", i)
		fmt.Fprintf(&asked, `,{"name":"svc-%d"}`, i)
	}
	path := filepath.Join(b.TempDir(), "services.yaml")
	testkit.WriteFile(b, path, "services:\n"+services.String())
	admin := runNode(b, strings.Replace(fmt.Sprintf(nodeText, b.TempDir(), path), "warm: all", "warm: watched", 1), nil)
	post := func(route, body string) string {
		resp, err := http.Post(admin+route, "application/json", strings.NewReader(body))
		if err != nil {
			b.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Fatalf("%s: %s, %v, %s", route, resp.Status, err, text)
		}
		return string(text)
	}
	defer http.DefaultClient.CloseIdleConnections()
	for b.Loop() {
		b.StopTimer()
		post("/v1/invalidate", `{"all":true,"mode":"hard"}`)
		b.StartTimer()
		if got := strings.Count(post("/v1/lookup", `{"services":[`+asked.String()[1:]+`]}`), `"status":200`); got != names {
			b.Fatalf("%d of %d answered", got, names)
		}
	}
}
