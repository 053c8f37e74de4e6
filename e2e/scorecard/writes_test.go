//go:build linux

package scorecard_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var writtenForStored = &figure{what: "bytes written for 100 bytes stored", limit: 199}

var writesHead = line("on a full store", "program", writtenForStored.what, "budget") + "|---|---|--:|--:|\n"

func writesCells(s score) []any { return []any{s.figures[writtenForStored], writtenForStored.budget()} }

func writesRows() []row { return []row{{name: "misses of 16 to 256 KiB", play: playWrites}} }

// playWrites fills the store of a lone node, and counts what it writes for ten times that size in misses.
// Linux counts for a process what it writes through the page cache and around it, and so also what it copies.
func playWrites(t testing.TB, p program) score {
	const store = 64 * mib
	c := newCluster(t, p, clusterSize{count: 1, scale: 1})
	defer p.judgeAnswers(t, &c.wrong)
	c.sections = object{"store": object{"max_bytes": fmt.Sprint(store/mib, "MiB")}}
	c.start()
	m := c.members[0]
	entries := func() int { return m.count(`edgecache_cache_disk_writes_total{kind="entry"}`) }

	c.missSizes("filling", 2*store)
	if !m.evictsFiles() {
		t.Fatal("the node has evicted nothing after twice the size of its store")
	}
	writtenBefore, entriesBefore := m.Counter("io", "write_bytes"), entries()
	misses, fetched := c.missSizes("counted", 10*store)
	written := m.Counter("io", "write_bytes") - writtenBefore
	// A node that drops writes must not seem thrifty.
	stored := float64(fetched) * min(1, float64(entries()-entriesBefore)/float64(misses))
	switch {
	case written == 0:
		testkit.Missing(t, "Linux counts no writes here; set TMPDIR to a directory on a disk")
	case float64(written) < stored || stored < float64(fetched)/2:
		t.Fatalf("the node has written %d bytes and stored %.0f of %d, so it has not kept its misses", written, stored, fetched)
	}
	return score{figures: map[*figure]int{writtenForStored: percentUp(float64(written), stored)}, wrong: c.wrong}
}

// missSizes has a lone node fetch new pages of 16 to 256 KiB, at least so many bytes, and returns their number and bytes.
// It waits for the disk after each few, so that a slow one drops none.
func (c *cluster) missSizes(group string, least int) (misses, fetched int) {
	const smallest, largest, batch = 16 * kib, 256 * kib, 64
	random, m := rand.New(rand.NewPCG(1, 2)), c.members[0]
	for fetched < least {
		some := make([]page, batch)
		for i := range some {
			some[i] = page{group, anHour, smallest + random.IntN(largest-smallest+1), misses}
			misses, fetched = misses+1, fetched+some[i].size
		}
		c.fetch(some, inTurn, m)
		m.AwaitMetric("edgecache_cache_disk_pending", 0)
	}
	return misses, fetched
}
