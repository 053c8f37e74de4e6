package node

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// fromBrowser is what follows the target in a browser's request for a page.
const fromBrowser = " HTTP/1.1\r\nHost: localhost\r\nUpgrade-Insecure-Requests: 1\r\n" +
	"User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36\r\n" +
	"Accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7\r\n" +
	"Sec-Fetch-Site: same-origin\r\nSec-Fetch-Mode: navigate\r\nSec-Fetch-User: ?1\r\nSec-Fetch-Dest: document\r\n" +
	"Referer: https://www.example.com/\r\nAccept-Encoding: gzip, deflate, br, zstd\r\nAccept-Language: en-US,en;q=0.9\r\n\r\n"

// endOfPage ends each body of plainOrigin, so that a client need not parse its answers.
const endOfPage = "</html>"

// plainOrigin starts an origin that allocates nothing for a request. Its page cannot be compressed.
func plainOrigin(t *testing.T, size int) (url string) {
	page := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(page) // it does not fail
	copy(page[size-len(endOfPage):], endOfPage)
	response := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nServer: nginx\r\nContent-Type: text/html\r\nContent-Length: %d\r\n"+
		"Last-Modified: Mon, 05 Jan 2026 10:00:00 GMT\r\nETag: \"1\"\r\nCache-Control: max-age=3600\r\nAccept-Ranges: bytes\r\n\r\n%s", size, page)
	l := testkit.Listen(t, "127.0.0.1:0")
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait) // the node has closed its connections by then
	t.Cleanup(func() { l.Close() })
	serving.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			serving.Go(func() {
				defer c.Close()
				for room := make([]byte, 4096); readThrough(c, room, "\r\n\r\n") != nil; {
					_, _ = c.Write(response) // the next read reports a failure
				}
			})
		}
	})
	return "http://" + l.Addr().String()
}

// readThrough reads until what has come ends with a text, and returns it, or nil after an error.
func readThrough(c net.Conn, room []byte, end string) []byte {
	got := room[:0]
	for !bytes.HasSuffix(got, []byte(end)) {
		n, err := c.Read(room[len(got):])
		if err != nil || n == 0 {
			return nil
		}
		got = room[:len(got)+n]
	}
	return got
}

// The count is that of the whole process, so it includes the disk's writer. To see where the allocations are, run
//
//	go test ./node -run AllocationsOfAMiss/page -memprofile mem.out -memprofilerate 1
func TestTheAllocationsOfAMissAreBounded(t *testing.T) {
	testkit.WithoutRace(t)
	for _, miss := range []struct {
		name, keys string
		size       int
		most       float64
	}{
		{"short", "", 1000, 86},
		{"page", "", 30_000, 96},
		{"site", "profile: site, ", 30_000, 117},
	} {
		t.Run(miss.name, func(t *testing.T) {
			n := openFleetNode(t, "edge", fmt.Sprintf("http: {listen: \"127.0.0.1:0\", drain: 0s}\n"+
				"registries: [{name: a, type: http, address: %q, rate: 0, %slisten: \"127.0.0.1:0\"}]\n", plainOrigin(t, miss.size), miss.keys))
			c, request, room := dialMirror(t, n.Status().Mirrors[0].Listen), make([]byte, 0, 1024), make([]byte, 2*miss.size+1024)
			var pages uint64
			fetch := func(misses uint64) (allocationsEach float64) {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				for range misses {
					pages++
					_, _ = c.Write(append(strconv.AppendUint(append(request, "GET /pages/"...), pages, 10), fromBrowser...)) // the read reports a failure
					if got := readThrough(c, room, endOfPage); !bytes.Contains(got, []byte("; stored")) {
						t.Fatalf("page %d was not stored: %.500q", pages, got)
					}
				}
				testkit.Until(t, "the pages are on disk", func() bool { return n.cache.Stats().Persisted.Written >= pages })
				runtime.ReadMemStats(&after)
				return float64(after.Mallocs-before.Mallocs) / float64(misses)
			}
			fetch(traffic.SampleSize) // the forecast samples all of these
			testkit.Until(t, "the store has a filter of its keys", func() bool { return n.disk.Lacks(registry.Key{Registry: "a", Name: "new"}) })
			// A busy machine adds background work, and makes the writer's batches smaller. So the best round counts.
			least := math.Inf(1)
			for round := 0; round < 20 && least > miss.most; round++ {
				least = min(least, fetch(100))
			}
			t.Logf("%.1f allocations for each miss", least)
			if least > miss.most {
				t.Errorf("want at most %.0f allocations for each miss", miss.most)
			}
		})
	}
}
