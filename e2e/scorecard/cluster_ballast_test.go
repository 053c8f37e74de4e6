//go:build linux

package scorecard_test

import (
	"fmt"
	"slices"
	"time"
)

// Ballast is what a cache has fetched long ago: it takes room, and may not be served any more.
const (
	ballast      = "ballast" // its group
	ballastTTL   = 1
	ballastStale = 2 * time.Second // its stale_if_error
	ballastEntry = 15 * kib        // below the size from which a body gets a file
)

// startFull starts members whose disks are full of ballast. Files are sure of half of a disk,
// so each has room for a scene's own files of so many bytes, and for its small responses.
func (c *cluster) startFull(files int) {
	// In a smaller store, Pebble's own files take so much that one eviction can delete nearly all entries.
	room := max((46+2*c.scale)*mib, 2*files+16*mib)
	c.sections = object{"store": object{"max_bytes": fmt.Sprint(room/mib, "MiB")}}
	c.rules = []object{{"path": "/*/" + ballast, "stale_if_error": ballastStale.String()}}
	c.start()
	// The files come last, because a file goes when its entry is evicted.
	c.ballast = []page{
		c.fill(page{ballast, ballastTTL, ballastEntry, 0}, room/16/ballastEntry, (*member).evictsEntries),
		c.fill(page{ballast, ballastTTL, largeBody, 0}, room/16/largeBody, (*member).evictsFiles),
	}
	tooOld := time.After(ballastTTL*time.Second + ballastStale + time.Second)
	c.settle()
	<-tooOld
}

// fill has each member fetch rounds of so many new pages of one kind, until it evicts. It returns the last page.
func (c *cluster) fill(next page, round int, evicts func(*member) bool) (last page) {
	const mostRounds = 40
	filling := slices.Clone(c.members)
	for range mostRounds {
		all := make([]page, round*len(filling))
		for i := range all {
			all[i] = next
			next.number++
		}
		c.fetch(all, inTurn, filling...)
		<-time.After(200 * time.Millisecond) // a store measures its room ten times a second
		if filling = slices.DeleteFunc(filling, evicts); len(filling) == 0 {
			return all[len(all)-1]
		}
	}
	c.t.Fatalf("%s evicts nothing after %d bodies of %d bytes", filling[0].Name, mostRounds*round, next.size)
	return page{}
}

func (m *member) evictsFiles() bool { return m.count("edgecache_mirror_files_evicted_total") > 0 }

// evictsEntries compares two metrics, because none counts evicted entries. The store must have no files yet.
func (m *member) evictsEntries() bool {
	written := m.count(`edgecache_cache_disk_writes_total{kind="entry"}`)
	return written > m.count("edgecache_store_entries")
}

// checkBallast needs an origin that is down.
func (c *cluster) checkBallast(members ...*member) {
	for _, m := range members {
		if failed := c.readAll(c.ballast, inTurn, m); len(failed) < len(c.ballast) {
			c.t.Errorf("%s still serves ballast", m.Name)
		}
	}
}
