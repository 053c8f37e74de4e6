package lease_test

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/lease"
	"github.com/edgecache/edgecache/registry"
)

// crashed returns what a kill would leave of a disk.
func (j *journal) crashed() *journal {
	defer j.lock()()
	left := newJournal(j.node)
	left.epoch, left.texts = j.epoch, maps.Clone(j.texts)
	for id, records := range j.records {
		left.records[id] = maps.Clone(records)
	}
	return left
}

// truncated returns a member's disk with only the last of its first records.
func (j *journal) truncated(last uint64) *journal {
	left := j.crashed()
	_ = left.Truncate(j.node, 1, last)
	return left
}

func TestALeafLosesOnlyWhatWasHardAndLearnsNoHiddenName(t *testing.T) {
	type fleet struct {
		m                *member
		site             *leaf
		memberOn, siteOn *journal
	}
	for name, next := range map[string]func(*testing.T, fleet) *lease.Parent{
		"after an hour": func(_ *testing.T, f fleet) *lease.Parent {
			pass(time.Hour + 2*time.Second)
			return f.site.Parent()
		},
		"a site that is killed at once": func(t *testing.T, f fleet) *lease.Parent {
			return openLeaf(t, f.siteOn.crashed()).Parent()
		},
		"a site that is killed later": func(t *testing.T, f fleet) *lease.Parent {
			pass(2 * time.Minute)
			return openLeaf(t, f.siteOn.crashed()).Parent()
		},
		"a new site": func(t *testing.T, f fleet) *lease.Parent {
			j := newJournal(3)
			openLeaf(t, j).connect(t, f.m.Parent, mayAll)
			return openLeaf(t, j.crashed()).Parent()
		},
		"a member that is killed": func(t *testing.T, f fleet) *lease.Parent {
			pass(2 * time.Minute)
			return openMember(t, f.memberOn.truncated(3), term).Parent
		},
		"a new member": func(t *testing.T, f fleet) *lease.Parent {
			j := f.memberOn.truncated(3)
			clear(j.texts)
			m := openMember(t, j, term)
			join(m, f.m)
			pass(2 * time.Second)
			return m.Parent
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := fleet{memberOn: newJournal(1), siteOn: newJournal(2)}
				f.m, f.site = openMember(t, f.memberOn, term), openLeaf(t, f.siteOn)
				f.site.connect(t, f.m.Parent, mayAll)
				f.m.cache.send(t, registry.ModeHard, named("a/team/earlier"))
				shop, team := openLeaf(t, nil), reading(t, "a/team/*")
				shop.connect(t, f.site.Parent(), team).Close()
				shop.cache.forget()
				f.m.cache.send(t, registry.ModeHard, named("a/team/web"), named("a/secret"))
				f.m.cache.send(t, registry.ModeSoft, named("a/team/soft"))
				pass(2 * time.Second)
				shop.connect(t, next(t, f), team)
				shop.cache.sawHard(t, "hard a/team/web lost invalidations")
			})
		})
	}
}
