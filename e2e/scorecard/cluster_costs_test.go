//go:build linux

package scorecard_test

import "time"

// These scenes count what copies cost.

// idleRate returns the bytes a second between the members of a metered cluster that has nothing to do.
func (c *cluster) idleRate() float64 {
	<-time.After(2 * time.Second) // for the last answers to earlier work
	carried, began := c.carried(), time.Now()
	<-time.After(5 * time.Second)
	return float64(c.carried()-carried) / time.Since(began).Seconds()
}

// carriedFor returns the bytes between the members for some work and its copies, less those that they send anyway.
func (c *cluster) carriedFor(idleRate float64, work func()) int {
	carried, began := c.carried(), time.Now()
	work()
	c.settle()
	<-time.After(time.Second) // for bytes that no probe waits for
	return c.carried() - carried - int(idleRate*time.Since(began).Seconds())
}

func (c *cluster) playTraffic() {
	const bodies = 16
	c.metered = true
	c.startFull(bodies * hugeBody)
	carried := c.carriedFor(c.idleRate(), func() { c.fetch(pages("new", bodies, hugeBody, anHour), inTurn, c.members[0]) })
	c.figures[bytesOfAFetch] = percentUp(carried, bodies*hugeBody)
}

func (c *cluster) playRestarts() {
	const urls, down = 2000, 10 * time.Second
	c.metered = true
	c.start()
	c.settle()
	idleRate := c.idleRate()
	restart := func() {
		c.members[0].Terminate()
		c.launchAll(c.members[0])
	}
	empty := c.carriedFor(idleRate, restart)
	c.fetch(pages("known", urls, smallBody, anHour, noTTL), inTurn, c.members...)
	c.settle()
	c.figures[bytesOfARestart] = (max(0, c.carriedFor(idleRate, restart)-empty) + urls - 1) / urls

	moved := -c.copied()
	for _, m := range c.members {
		received, _ := m.copiedBytes() // its next process counts from 0
		moved += received
		m.Terminate()
		<-time.After(down)
		c.launchAll(m)
		c.settle()
	}
	c.figures[copiesOfAnUpdate] = moved + c.copied()
}

func (c *cluster) playMisses() {
	lone := newCluster(c.t, c.program, clusterSize{count: 1, scale: c.scale})
	alone := lone.timeOfMisses()
	lone.members[0].Kill()
	c.wrong = append(c.wrong, lone.wrong...)
	c.figures[timeOfAMiss] = percentUp(c.timeOfMisses().Seconds(), alone.Seconds())
}

// timeOfMisses starts the members, and returns the processor time that all of them need to fetch, copy and store small responses.
func (c *cluster) timeOfMisses() time.Duration {
	c.start()
	miss := func(group string, n int) (spent time.Duration) {
		c.fetch(pages(group, n, kib, anHour), inTurn, c.members...)
		if c.count > 1 {
			c.settle()
		}
		for _, m := range c.members {
			m.AwaitMetric("edgecache_cache_disk_pending", 0)
		}
		for _, m := range c.members {
			spent += m.processorTime()
		}
		return spent
	}
	warm := miss("first", 300)
	return miss("counted", 5000) - warm
}
