package e2e_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/client"
)

var (
	rateFor     = flag.Duration("writes.rate", 0, "measure writes a second on three nodes for so long")
	rateWriters = flag.Int("writes.writers", 192, "how many callers write at the same time while the rate is measured")
)

// Each caller writes 100 bytes to one of 10,000 names, and waits for the answer. The
// nodes have disks, and follow the changes of Redis.
func TestWritesASecond(t *testing.T) {
	if *rateFor == 0 {
		t.Skip("a measurement; -writes.rate=10s makes it")
	}
	_, address := startRedis(t, "127.0.0.1")
	nodes := startNodes(t, 3, fmt.Sprintf(writableRedis, address))
	clients, value := clientsOf(t, nodes), []byte(strings.Repeat("x", 100))
	took := make([][]time.Duration, *rateWriters)
	began := time.Now()
	var writers sync.WaitGroup
	for i := range took {
		writers.Go(func() {
			for at := time.Now(); at.Sub(began) < *rateFor; at = time.Now() {
				if _, err := clients[i%len(clients)].Set(t.Context(), fmt.Sprint("k:", rand.IntN(10_000)), value, client.WriteOptions{}); err != nil {
					t.Error(err)
					return
				}
				took[i] = append(took[i], time.Since(at))
			}
		})
	}
	writers.Wait()
	elapsed, all := time.Since(began), slices.Sorted(slices.Values(slices.Concat(took...)))
	if t.Failed() {
		return
	}
	t.Logf("%.0f writes a second by %d callers; median %s, p99 %s; %.1f writes for each invalidation",
		float64(len(all))/elapsed.Seconds(), len(took), all[len(all)/2], all[len(all)*99/100],
		float64(len(all))/nodes[0].metric("edgecache_cache_invalidations_total"))
}
