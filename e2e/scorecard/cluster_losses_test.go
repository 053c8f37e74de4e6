//go:build linux

package scorecard_test

import (
	"context"
	"fmt"
	"os/exec"
	"slices"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These scenes count the responses that the disks have lost.

// lostWithout ends the origin and the first members, and returns the percentage of the pages that then fail.
// The other members restart, so that they answer from their disks.
func (c *cluster) lostWithout(dead int, known []page, via route) int {
	c.server.Close()
	for _, m := range c.members[:dead] {
		m.Kill()
	}
	survivors := c.members[dead:]
	for _, m := range survivors {
		m.Terminate()
	}
	c.launchAll(survivors...)
	return percentUp(len(c.readAll(known, via, survivors...)), len(known))
}

// playPopular reads pages often, between downloads that are read once and stay fresh.
func (c *cluster) playPopular() {
	const reads, pageFile = 4, 40_000
	c.sections = object{"store": object{"max_bytes": c.disk}}
	c.start()
	c.fill(page{"earlier", anHour, largeBody, 0}, bodiesOnADisk*c.scale/4, (*member).evictsFiles)
	c.settle()
	popular := slices.Concat(pages("list", 60*c.scale, smallBody, anHour, noTTL), pages("page", 60*c.scale, pageFile, anHour, noTTL))
	for range reads {
		c.fetch(popular, byHash, c.members...)
	}
	c.settle()
	c.fetch(pages("later", bodiesOnADisk*c.count*c.scale/5, largeBody, anHour), byHash, c.members...)
	c.settle()
	c.figures[failedPopular] = c.lostWithout(1, popular, byHash)
}

func (c *cluster) playZones() {
	c.zones = map[int][]string{3: {"a", "b", "c"}, 5: {"a", "a", "b", "b", "c"}}[c.count]
	c.startFull(0)
	known := pages("known", 500, smallBody, anHour, noTTL)
	c.fetch(known, inTurn, c.members...)
	c.settle()
	c.figures[failedWithoutZone] = c.lostWithout(slices.Index(c.zones, "b"), known, inTurn)
}

// download starts the members, and has them fetch files of this percentage of the sum of their disks.
// The files are so many that chance does not rank more of them first at one member than its disk holds.
func (c *cluster) download(percent int) []page {
	const disk = 64 * mib
	c.sections = object{"store": object{"max_bytes": fmt.Sprint(disk/mib, "MiB")}}
	c.start()
	files := pages("download", c.count*disk*percent/100/hugeBody, hugeBody, anHour)
	c.fetch(files, inTurn, c.members...)
	c.settle()
	return files
}

func (c *cluster) playDownloads() {
	c.figures[lostDownloads] = c.lostWithout(0, c.download(55), inTurn)
}

func (c *cluster) playForget() {
	files := c.download(60)
	c.join()
	c.settle()
	c.forget(c.members[0])
	c.dropFirst()
	c.settle()
	c.figures[lostAfterForget] = c.lostWithout(0, files, inTurn)
}

// forget takes a running member out for good, and waits for its end.
func (c *cluster) forget(m *member) {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*testkit.Patience)
	defer cancel()
	command := exec.CommandContext(ctx, c.program.path, "forget", m.Name, "--address", m.Admin)
	command.Env = m.Env
	if out, err := command.CombinedOutput(); err != nil {
		c.t.Errorf("edgecache forget %s: %v\n%s", m.Name, err, out)
	}
	m.Wait()
}
