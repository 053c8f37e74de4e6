package http_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	nethttp "net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// prose returns a function that takes n words in a row from the manual. Its vocabulary is
// smaller than that of real tools, so each word of a query matches more of them.
func prose(b *testing.B) func(n int, separator string) string {
	pages, _ := filepath.Glob("../docs/*/*.md")
	var words []string
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			b.Fatal(err)
		}
		words = append(words, regexp.MustCompile(`[A-Za-z]+`).FindAllString(string(text), -1)...)
	}
	random := rand.New(rand.NewPCG(1, 2))
	return func(n int, separator string) string {
		at := random.IntN(len(words) - n)
		return strings.Join(words[at:at+n], separator)
	}
}

// BenchmarkRankedSearch asks over HTTP for the best of 50 000 tools of 2 500 servers. A
// tool has a description of 30 words, and three parameters with 8 words each.
func BenchmarkRankedSearch(b *testing.B) {
	text, tools := prose(b), registrytest.NewFake("tools")
	for i := range 2500 {
		var list []string
		for range 20 {
			parameters := map[string]any{}
			for range 3 {
				parameters[text(2, "_")] = map[string]string{"type": "string", "description": text(8, " ")}
			}
			tool, _ := json.Marshal(map[string]any{"name": text(3, "_"), "description": text(30, " "), "inputSchema": map[string]any{"properties": parameters}})
			list = append(list, string(tool))
		}
		putTools(tools, fmt.Sprint(text(2, "-"), i), "["+strings.Join(list, ",")+"]")
	}
	client := &nethttp.Client{Transport: &nethttp.Transport{}}
	defer client.CloseIdleConnections()
	var filters []registry.NamedFilter
	for _, name := range []string{"sentence", "task", "filtered"} {
		if name == "filtered" {
			filters = []registry.NamedFilter{{Name: "f", Filter: registry.FilterFunc(func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil })}}
		}
		b.Run(name, func(b *testing.B) {
			c, s := serveTools(b, registrytest.NewFake("mcp"), tools, filters...)
			untilReady(b, c)
			search := func() string {
				words := map[bool]int{false: 12, true: 200}[name == "task"]
				res, err := client.Get("http://" + s.Addr() + "/v1/tools/search?limit=5&q=" + url.QueryEscape(text(words, " ")))
				if err != nil || res.StatusCode != nethttp.StatusOK {
					b.Fatal(res, err)
				}
				defer res.Body.Close()
				body, _ := io.ReadAll(res.Body)
				return string(body)
			}
			before, began := c.Memory().Bytes, time.Now()
			for first := ""; !strings.Contains(first, `"score"`) || !strings.Contains(first, `"unknown":0`); {
				first = search()
			}
			indexing := time.Since(began)
			for b.Loop() {
				search()
			}
			b.ReportMetric(indexing.Seconds(), "first-s")
			b.ReportMetric(float64(c.Memory().Bytes-before)/(1<<20), "index-MiB")
		})
	}
}
