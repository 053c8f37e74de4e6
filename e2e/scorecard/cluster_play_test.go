//go:build linux

package scorecard_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// percentUp rounds up, so that a single loss shows.
func percentUp[N int | float64](part, whole N) int {
	return int(math.Ceil(100 * float64(part) / float64(whole)))
}

// popularity is the sum of the pages' weights by Zipf's law.
func popularity(all ...page) (sum float64) {
	for _, p := range all {
		sum += math.Pow(float64(p.number+1), -0.9)
	}
	return sum
}

func drawByPopularity(random *rand.Rand, from []page, n int) (drawn []page) {
	sums, sum := make([]float64, len(from)), 0.0
	for i, p := range from {
		sum += popularity(p)
		sums[i] = sum
	}
	for range n {
		i, _ := slices.BinarySearch(sums, random.Float64()*sum)
		drawn = append(drawn, from[i])
	}
	return drawn
}

func (c *cluster) playOutage() {
	c.startFull(0)
	random := rand.New(rand.NewPCG(1, 1))
	groups := []struct {
		figure *figure
		ttl    int
		via    route
	}{{failedWithTTL, anHour, inTurn}, {failedWithTTL, anHour, byHash}, {failedWithoutTTL, noTTL, inTurn}, {failedWithoutTTL, noTTL, byHash}}
	var known [][]page
	for i, g := range groups {
		reads := drawByPopularity(random, pages(fmt.Sprint("group", i), 300*c.scale, smallBody, g.ttl), 400*c.scale)
		c.fetch(reads, g.via, c.members...)
		slices.SortFunc(reads, func(a, b page) int { return a.number - b.number })
		known = append(known, slices.Compact(reads))
	}
	c.settle()
	c.server.Close()
	c.members[0].Kill()
	for i, g := range groups {
		failed := c.readAll(known[i], g.via, c.members[1:]...)
		c.figures[g.figure] = max(c.figures[g.figure], percentUp(popularity(failed...), popularity(known[i]...)))
	}
	c.checkBallast(c.members[1:]...)
}

// playCalm counts what copies cost while nothing fails.
func (c *cluster) playCalm() {
	c.metered = true
	c.startFull(4 * c.scale * largeBody)
	first, popular := c.members[0], pages("popular", 50, smallBody, anHour)
	c.fetch(slices.Concat(pages("small", 100*c.scale, smallBody, anHour, noTTL), pages("large", 4*c.scale, largeBody, anHour, noTTL), popular), inTurn, c.members...)
	c.fetch(popular, inTurn, first)
	c.settle()

	copied, carried, began := c.copied(), c.carried(), time.Now()
	idle()
	perSecond := float64(c.carried()-carried) / time.Since(began).Seconds()
	c.figures[idleTraffic] = int(perSecond) / (c.count * (c.count - 1) / 2)
	c.figures[idleCopies] = c.copied() - copied

	hits := slices.Repeat(popular, 20)
	carried, began = c.carried(), time.Now()
	c.fetch(hits, inTurn, first)
	c.figures[bytesOfAHit] = max(0, c.carried()-carried-int(perSecond*time.Since(began).Seconds())) / len(hits)

	misses := pages("new", 20, smallBody, anHour, noTTL)
	withProcessor(func() {
		for _, m := range c.members[1:] {
			m.Signal(syscall.SIGSTOP)
		}
		c.figures[waitingMisses] = gotNothing.countIn(eachSecond(1, len(misses), func(i int) outcome { return c.read(first, misses[i], time.Second) }))
	})
}

func (c *cluster) playLeaving() {
	c.leaving = true
	c.figures[leftAfterLeaving] = c.replaceAll(func(m *member) {
		began := time.Now()
		m.Terminate()
		c.figures[longestStop] = max(c.figures[longestStop], int(math.Ceil(time.Since(began).Seconds())))
	})
}

func (c *cluster) playKills() {
	c.figures[leftAfterKills] = c.replaceAll(func(m *member) {
		m.Kill()
		m.Name += "-new"
	})
}

// replaceAll returns the percentage of the responses that an outage finds afterwards.
// Like a rolling update, it asks only the new member whether it may go on.
func (c *cluster) replaceAll(stop func(*member)) int {
	c.startFull(6 * c.scale * largeBody)
	all := slices.Concat(pages("small", 54*c.scale, smallBody, anHour, noTTL), pages("large", 6*c.scale, largeBody, anHour, noTTL))
	for _, m := range c.members {
		c.fetch(all, inTurn, m)
	}
	c.settle()
	for _, m := range c.members {
		stop(m)
		c.replace(m)
		awaitCopies(pauseAfterReplacement, m)
	}
	c.server.Close()
	return 100 - percentUp(len(c.readAll(all, inTurn, c.members...)), len(all))
}

// bodiesOnADisk is about how many large bodies fit on the disk of a [clusterSize], for each unit of its scale.
// A few less do, because store.max_bytes counts whole blocks, also those of Pebble's logs.
const bodiesOnADisk = 94

func (c *cluster) playRoomInTurn() { c.figures[hitsInTurn] = c.hitsWithFullDisks(inTurn) }
func (c *cluster) playRoomByHash() { c.figures[hitsByHash] = c.hitsWithFullDisks(byHash) }

// hitsWithFullDisks reads as many bodies as all disks together hold: each once, and then two
// rounds at random. It returns the percentage of the last round that the origin has not seen.
func (c *cluster) hitsWithFullDisks(via route) int {
	c.sections = object{"store": object{"max_bytes": c.disk}, "cache": object{"memory": fmt.Sprint(c.scale, "MiB")}}
	c.clients = 1
	c.start()
	all := pages("large", bodiesOnADisk*c.count*c.scale, largeBody, anHour)
	calls := c.fetch(all, via, c.members...)
	random, reads := rand.New(rand.NewPCG(1, 1)), make([]page, 100*c.count*c.scale)
	for range 2 {
		c.settle()
		for i := range reads {
			reads[i] = all[random.IntN(len(all))]
		}
		calls = c.fetch(reads, via, c.members...)
	}
	return 100 - percentUp(calls, len(reads))
}

// playChanges reads each URL at another member than before. Clients do not wait for the copies that a change sets off.
func (c *cluster) playChanges() {
	c.startFull(0)
	callsAfter := func(group string, change func() (running []*member)) int {
		all, before := pages(group, 100*c.scale, smallBody, anHour), c.members
		c.fetch(all, inTurn, before...)
		c.settle()
		elsewhere := func(members []*member, i int, p page) *member {
			others := slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == inTurn(before, i, p) })
			return inTurn(others, i/len(before), p)
		}
		return percentUp(c.fetch(all, elsewhere, change()...), len(all))
	}
	c.figures[callsAfterJoin] = callsAfter("join", func() []*member {
		c.join()
		return c.members
	})
	c.figures[callsAfterDeath] = callsAfter("death", func() []*member {
		c.members[0].Kill()
		return c.members[1:]
	})
}

// playPurges invalidates other URLs for as long as a new member gets its copies.
func (c *cluster) playPurges() {
	const fewest, most = 20, 600
	c.startFull(40 * c.scale * largeBody)
	c.fetch(pages("large", 40*c.scale, largeBody, anHour, noTTL), inTurn, c.members...)
	c.settle()
	withProcessor(func() {
		joined := c.join()
		_, replicates := joined.copiedBytes()
		moving := func() bool { return replicates && !joined.passes("copied") }
		slow, sent := 0, 0
		for ; sent < fewest || sent < most && moving(); sent++ {
			if !c.purgesWithinASecond(c.members[sent%c.count], fmt.Sprint("/other/", sent)) {
				slow++
			}
			<-time.After(100 * time.Millisecond)
		}
		if sent == most {
			c.noteWrong("%s still lacks copies after %d invalidations of other URLs", joined.Name, sent)
		}
		c.figures[slowPurges] = slow
	})
}

func (c *cluster) purgesWithinASecond(m *member, url string) bool {
	body := asJSON(object{"urls": []string{url}, "mode": "hard", "wait": "all", "timeout": "1s"})
	res, err := newClient(testkit.Patience).Post("http://"+m.Admin+"/v1/invalidate", jsonType, strings.NewReader(body))
	must(c.t, err)
	defer res.Body.Close()
	return res.StatusCode == http.StatusOK
}

// expired returns pages that the members hold in turn, and must ask the origin about.
func (c *cluster) expired(group string, n int) []page {
	all := pages(group, n, smallBody, 1, noTTL)
	c.fetch(all, inTurn, c.members...)
	over := time.After(2 * time.Second)
	c.settle()
	<-over
	return all
}

func (c *cluster) playSilence() {
	const seconds, excused = 40, 3 // the clients of the seconds 0, 1 and 2
	c.startFull(0)
	all := c.expired("known", seconds*c.scale)
	c.origin.silent.Store(true)
	got := eachSecond(seconds, c.scale, func(i int) outcome { return c.read(inTurn(c.members, i, all[i]), all[i], 3*time.Second) })
	c.figures[unansweredInSilence] = percentUp(gotNothing.countIn(got), len(all))
	c.figures[unansweredLater] = gotNothing.countIn(got[excused:])
}

// playSlowURL asks each member only for a URL that hangs, until the origin looks silent. Then clients
// also read pages that have changed. The answers to those of the first second show that the origin works.
func (c *cluster) playSlowURL() {
	const alone, together = 7, 6 // seconds
	c.startFull(0)
	slow, others := c.expired(hanging, c.count), c.expired("others", together*c.count*c.scale)
	c.origin.version.Add(1)
	c.origin.strained.Store(true)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	waiting.Go(func() {
		eachSecond(alone+together, c.count, func(i int) outcome { return c.read(c.members[i%c.count], slow[i%c.count], 6*time.Second) })
	})
	<-time.After(alone * time.Second)
	got := eachSecond(together, c.count*c.scale, func(i int) outcome { return c.read(inTurn(c.members, i, others[i]), others[i], testkit.Patience) })
	c.figures[staleBesideSlowURL] = gotOutdated.countIn(got[1:]) + gotNothing.countIn(got)
}
