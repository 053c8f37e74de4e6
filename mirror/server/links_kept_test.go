package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func TestAnIndexIsRewrittenOnceForEachBaseURLInBoundedMemory(t *testing.T) {
	const times = 6000
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		body := strings.Repeat("http://"+r.Host+"/a\n", times) + r.UserAgent()
		answers(body, forAnHour, "Content-Type: text/html", fmt.Sprint("Content-Length: ", len(body)))(w, r)
	}, func(c *config) { c.memory, c.mirror.Rules = 4<<20, []mirror.Rule{{Path: "*", ReplaceLinks: true}} })
	c, version, tooLong := n.dial(), "first", strings.Repeat("long", 30)
	testkit.Until(t, "the index is stored", func() bool {
		return c.get(tooLong, "/index", "User-Agent: first").hit() && n.cache.Memory().Bytes > 20*times
	})
	before := n.cache.Memory().Bytes
	// kept asks under a name, and returns how many rewritten bodies the cache pays for.
	kept := func(host string) int {
		t.Helper()
		if r := c.get(host, "/index", "User-Agent: "+version); r.body != strings.Repeat("http://"+host+"/a\n", times)+version || r.err != nil {
			t.Fatalf("%s: %s, %v", host, r, r.err)
		}
		return int(n.cache.Memory().Bytes-before) / (times * len("http://host-0/a\n"))
	}
	for _, step := range [][2]int{{0, 1}, {1, 2}, {0, 2}, {1, 2}, {2, 3}, {3, 4}, {4, 4}, {0, 4}} {
		if got := kept(fmt.Sprint("host-", step[0])); got != step[1] {
			t.Fatalf("%d bodies after host-%d, want %d", got, step[0], step[1])
		}
	}
	for range 2 {
		if got := kept(tooLong); got > 4 {
			t.Errorf("a rewrite above its part of the memory is kept: %d", got)
		}
	}
	n.expect(200, "PUT /index")
	version = "second"
	kept("host-0")
}
