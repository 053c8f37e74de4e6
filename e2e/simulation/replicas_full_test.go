package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
)

const (
	fileBytes  = 40_000
	filesAFull = 40 // disk
)

// roomFor returns the room for so many responses and the table of their segments, with a little to spare.
func roomFor(files int64) int64 { return files*segment.Space(fileBytes) + 2*segment.Block }

// A disks is a cluster whose responses are files, and whose disks have room for few of them.
type disks struct {
	*replicationScript
	t *testing.T
}

func withDisks(t *testing.T, members uint64, prepare func(*node), test func(disks)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, mirrored, members, nil)
		defer w.close()
		w.source = newSource(mirrored, fileBytes)
		w.source.ttl, w.source.shortLived = 72*time.Hour, "dead"
		for _, n := range w.net.members {
			n.bodyDir, n.room = t.TempDir(), roomFor(filesAFull)
			if prepare != nil {
				prepare(n)
			}
		}
		d := disks{&replicationScript{script: script{world: w, rng: rand.New(rand.NewPCG(1, 1))}}, t}
		for _, n := range w.net.members {
			d.start(n)
		}
		d.settle()
		test(d)
	})
}

func roomy(n *node) { n.room = 0 }

// fetch has the members read new responses in turn, each so many times.
func (d disks) fetch(group string, count, times int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint(group, i, "#"))
		d.source.put(names[i], 1)
		for range times {
			d.get(d.net.members[i%len(d.net.members)], names[i])
		}
	}
	d.settle()
	return names
}

func (d disks) get(n *node, name string) {
	if _, err := n.running.Lookup(d.t.Context(), d.source.query(name, -1)); err != nil {
		d.t.Errorf("%s at %s: %v", name, n.name, err)
	}
	d.pass(10 * time.Millisecond)
}

func (d disks) settle() {
	d.pass(2 * time.Second) // for news of reads
	d.replicationScript.settle()
}

// holders returns the running members whose disks have a response.
func (d disks) holders(name string) (list []*node) {
	key := registry.Key{Registry: sourceName, Name: name}
	for _, n := range d.net.members {
		if n.running == nil {
			continue
		}
		if s, _ := n.running.store.Get(key); s != nil {
			if file := mirror.BodyOf(s.Record).ID; file == "" || n.running.Bodies().Has(key, file) {
				list = append(list, n)
			}
		}
	}
	return list
}

func (d disks) wantCopies(least int, names []string) {
	d.t.Helper()
	if short := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return len(d.holders(name)) >= least }); len(short) > 0 {
		d.t.Errorf("%d of %d responses are on fewer than %d disks: %v", len(short), len(names), least, short)
	}
}

func (d disks) restartCleanly(n *node, down time.Duration, meanwhile func()) {
	member{n.running}.Announce(func(a *ownership.Announcement) { a.Returns = true })
	d.stop(n, nil)
	d.pass(down)
	meanwhile()
	d.start(n)
	d.settle()
}

// sleepStopped lets much time pass at little cost.
func (d disks) sleepStopped(long time.Duration) {
	for _, n := range d.net.members {
		d.stop(n, nil)
		files, _ := filepath.Glob(filepath.Join(n.bodyDir, "*"))
		for _, file := range files { // the kernel has dated it by the real clock
			d.must(os.Chtimes(file, time.Now(), time.Now()))
		}
	}
	d.pass(long)
	for _, n := range d.net.members {
		d.start(n)
	}
	d.settle()
}

func TestSecondCopiesDisplaceWhatCannotBeServed(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		kept := d.fetch("older", 10, 1)
		d.fetch("dead", 2*filesAFull, 1)
		d.pass(2 * time.Minute)
		d.wantCopies(2, d.fetch("page", 30, 1))
		d.wantCopies(1, kept)
	})
}

func TestSecondCopiesDisplaceOnlyWhatNobodyHasReadForLong(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		old := d.fetch("old", 2*filesAFull, 1)
		d.sleepStopped(eviction.InUseFor - 20*time.Minute)
		d.get(d.net.members[0], old[0])
		d.get(d.net.members[1], old[1])
		d.pass(30 * time.Minute)
		d.wantCopies(2, slices.Concat(d.fetch("page", 30, 1), old[:2]))
	})
}

func TestMuchReadResponsesKeepTwoCopiesAmongDownloads(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		d.fetch("earlier", 4*filesAFull, 1)
		pages := d.fetch("page", 15, 4)
		d.fetch("later", 4*filesAFull, 1)
		d.wantCopies(2, pages)
	})
}

func TestSecondCopiesGoBeforeLastOnesInUse(t *testing.T) {
	for _, reads := range []int{1, 4} {
		withDisks(t, 3, nil, func(d disks) { d.wantCopies(1, d.fetch("file", 2*filesAFull, reads)) })
	}
}

func TestTheReadsOfAnOutageDisplaceNoLastCopy(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		d.source.ttl = time.Second
		files := slices.DeleteFunc(d.fetch("file", 4*filesAFull, 1), func(name string) bool { return len(d.holders(name)) == 0 })
		d.source.SetError(errOutage)
		for i, name := range files {
			d.get(d.net.members[i%3], name)
		}
		d.pass(25 * time.Second) // a pass of the backfill
		d.wantCopies(1, files)
	})
}

func TestASmallDiskCostsNoSecondCopies(t *testing.T) {
	small := func(n *node) {
		if n.id != 3 {
			roomy(n)
		} else {
			n.size = 64 << 20
		}
	}
	withDisks(t, 3, small, func(d disks) { d.wantCopies(2, d.fetch("file", 4*filesAFull, 1)) })
}

func TestEachResponseIsInTwoZones(t *testing.T) {
	withDisks(t, 5, func(n *node) { roomy(n); n.zone = "aabbc"[n.id-1 : n.id] }, func(d disks) {
		for _, name := range d.fetch("file", 50, 1) {
			if at := d.holders(name); !slices.ContainsFunc(at, func(n *node) bool { return n.zone != at[0].zone }) {
				d.t.Errorf("%s is only in zone %s", name, at[0].zone)
			}
		}
	})
}

func TestABodyGoesOnlyToItsReplicas(t *testing.T) {
	withDisks(t, 9, roomy, func(d disks) {
		files := d.fetch("file", 45, 1)
		d.wantCopies(2, files)
		if times := float64(d.sent.Load()) / float64(len(files)*fileBytes); times > 2 {
			d.t.Errorf("each byte has travelled %.1f times", times)
		}
	})
}

func TestARollingUpdateMovesNothing(t *testing.T) {
	withDisks(t, 3, roomy, func(d disks) {
		d.fetch("file", 60, 1)
		before := d.sent.Load()
		for _, n := range d.net.members {
			d.restartCleanly(n, 20*time.Second, func() {})
		}
		if sent := d.sent.Load() - before; sent != 0 {
			d.t.Errorf("the members have sent %d bytes", sent)
		}
	})
}

func TestAMemberThatReturnsGetsWhatItHasMissed(t *testing.T) {
	for _, down := range []time.Duration{time.Second, 5 * time.Minute} {
		withDisks(t, 3, roomy, func(d disks) {
			d.fetch("file", 30, 1)
			away := d.net.members[2]
			var missed []string
			d.restartCleanly(away, down, func() {
				for i := range 30 {
					missed = append(missed, fmt.Sprint("new", i, "#"))
					d.source.put(missed[i], 1)
					d.get(d.net.members[i%2], missed[i])
				}
				d.pass(time.Second)
			})
			for _, name := range missed {
				for _, replica := range (member{away.running}).Ownership().Registry(sourceName).Replicas(name) {
					if replica.Self && !slices.Contains(d.holders(name), away) {
						d.t.Errorf("after %s, it lacks %s", down, name)
					}
				}
			}
		})
	}
}

func TestCopiesSettleOnlyWhenThoseThatAFullDiskHasLostAreBack(t *testing.T) {
	withDisks(t, 2, nil, func(d disks) {
		files, filled := d.fetch("file", filesAFull/2, 1), d.net.members[1]
		filled.full.Store(true)
		filled.running.Bodies().Trim()
		d.pass(2 * time.Second)
		filled.full.Store(false)
		d.settle()
		d.wantCopies(2, files)
	})
}

func TestARestartKeepsWhatWasYetToBeOffered(t *testing.T) {
	withDisks(t, 3, roomy, func(d disks) {
		var missed []string
		d.restartCleanly(d.net.members[2], time.Second, func() {
			for i := range 30 {
				missed = append(missed, fmt.Sprint("new", i, "#"))
				d.source.put(missed[i], 1)
				d.get(d.net.members[i%2], missed[i])
			}
			d.pass(5 * time.Second)
			for _, n := range d.net.members[:2] {
				d.stop(n, nil)
				d.start(n)
			}
		})
		d.wantCopies(2, missed)
	})
}

func TestCopiesKeepTheirRolesThroughARestart(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		first := d.fetch("first", filesAFull, 1)
		for _, n := range d.net.members {
			d.restartCleanly(n, time.Second, func() {})
		}
		d.wantCopies(1, slices.Concat(first, d.fetch("second", filesAFull, 1)))
	})
}

func TestAHandOverDisplacesNoLastCopyAndCountsWhatIsLeft(t *testing.T) {
	for files, fit := range map[int]bool{3 * filesAFull / 2: true, 5 * filesAFull / 2: false} {
		withDisks(t, 3, nil, func(d disks) {
			held := func() (n int) {
				for i := range files {
					n += min(len(d.holders(fmt.Sprint("file", i, "#"))), 1)
				}
				return n
			}
			d.fetch("file", files, 1)
			before, leaver := held(), d.net.members[0]
			ctx, cancel := context.WithTimeout(d.t.Context(), time.Hour)
			defer cancel()
			left := leaver.running.HandOver(ctx)
			d.stop(leaver, nil)
			if lost := before - held(); lost != left || fit != (left == 0) {
				d.t.Errorf("of %d responses, %d are lost and %d reported", before, lost, left)
			}
		})
	}
}

// An offer does not say that the sender's disk has the response, or keeps it.
func TestAnOfferDemotesNoLastCopy(t *testing.T) { keepsLastCopies(t, 1) }

func TestANewVersionDemotesNoLastCopy(t *testing.T) { keepsLastCopies(t, 2) }

// keepsLastCopies has a member with a full disk fetch a version of responses whose version 1 the others keep.
func keepsLastCopies(t *testing.T, version int) {
	small := func(n *node) {
		if n.id == 1 {
			n.room = roomFor(3)
		}
	}
	withDisks(t, 3, small, func(d disks) {
		full, others := d.net.members[0], d.net.members[1:]
		lastCopies := func() int64 {
			return (others[0].running.Bodies().BytesOf(eviction.Last) + others[1].running.Bodies().BytesOf(eviction.Last)) / fileBytes
		}
		names := d.fetch("file", filesAFull/2, 1)
		d.stop(full, d.rng) // the others offer it their copies again, and it declines most
		d.start(full)
		d.settle()
		before := lastCopies()
		for _, name := range names {
			d.source.put(name, version)
			if _, err := full.running.Lookup(d.t.Context(), d.source.query(name, 0)); err != nil {
				d.t.Error(err)
			}
			d.pass(time.Second)
		}
		if d.settle(); lastCopies() < before {
			d.t.Errorf("the others have %d of their %d last copies", lastCopies(), before)
		}
	})
}

func TestReplacedBodiesDisplaceNoCopy(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		steady := d.fetch("steady", filesAFull, 1)
		for version := range filesAFull { // faster than a sweep comes round
			for i := range 4 {
				name := fmt.Sprint("changing", i, "#")
				d.source.put(name, version+1)
				if _, err := d.net.members[0].running.Lookup(d.t.Context(), d.source.query(name, 0)); err != nil {
					d.t.Error(err)
				}
			}
			d.pass(50 * time.Millisecond)
		}
		d.settle()
		d.wantCopies(2, steady)
	})
}

func TestPurgedBodiesDisplaceNoCopy(t *testing.T) {
	withDisks(t, 3, nil, func(d disks) {
		steady, purged := d.fetch("steady", filesAFull/2, 1), d.fetch("purged", filesAFull*3/4, 1)
		inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Registry: sourceName}, Prefix: "purged"}}}
		d.must(d.net.members[0].running.Invalidate(d.t.Context(), inv))
		d.fetch("new", len(purged), 1)
		d.wantCopies(2, steady)
	})
}
