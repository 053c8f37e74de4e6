package freeze

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A countingCache counts how often a selector is compared with a record.
type countingCache struct{ compared int }

func (*countingCache) Peek(registry.Key) *registry.Record { return nil }

func (c *countingCache) Covers(s registry.Selector, rec *registry.Record) bool {
	c.compared++
	return s.Covers(rec.Key, rec.Tags)
}

// freezeAll adds a freeze of so many services, each with a tag of its own.
func freezeAll(b *book, id uint64, services int, at, until time.Time) {
	s := &snapshot{}
	for i := range services {
		key := registry.Key{Registry: "r", Name: fmt.Sprint("s", i)}
		s.entries = append(s.entries, &registry.Entry{Key: key, Record: &registry.Record{Key: key, Tags: []string{fmt.Sprint("tag", i)}}, Verified: at.UnixMilli()})
	}
	b.begin(&registry.Freeze{ID: id, FreezeScope: registry.FreezeScope{Registry: "r"}, At: at, Until: until}, s)
}

func TestAPurgeIsComparedOnlyWithTheRecordsThatItCovers(t *testing.T) {
	const services = 1000
	c, b, now := &countingCache{}, newBook(), time.Now()
	b.cache = c
	freezeAll(b, 1, services, now, now.Add(time.Hour))
	for i := range 10_000 {
		b.purge(registry.Selector{Tag: fmt.Sprint("page", i)}, now.UnixMilli(), true)
		b.purge(registry.Selector{Prefix: fmt.Sprint("page", i)}, now.UnixMilli(), true)
	}
	if c.compared > 0 {
		t.Errorf("purges that cover nothing have cost %d comparisons", c.compared)
	}
	for i := range services / 2 {
		b.purge(registry.Selector{Tag: fmt.Sprint("tag", i)}, now.UnixMilli(), true)
	}
	freezeAll(b, 2, services, now, now.Add(time.Hour))
	if left := b.freezes[2].services; left != services/2 || c.compared > 10*services {
		t.Errorf("%d services are left, after %d comparisons", left, c.compared)
	}
}

func TestAPurgeLastsAsLongAsAFreezeThatArrivesAfterIt(t *testing.T) {
	b, now := newBook(), time.Now()
	b.cache = &countingCache{}
	freezeAll(b, 1, 2, now, now.Add(time.Minute))
	b.purge(registry.Selector{Tag: "tag0"}, now.UnixMilli(), true)
	b.recent = recentPurges{}
	freezeAll(b, 2, 2, now, now.Add(time.Hour))
	b.expire(now.Add(30 * time.Minute))
	b.reviewAll()
	if left := b.freezes[2].services; left != 1 {
		t.Errorf("%d services are frozen, want 1", left)
	}
}

func TestAJournalGivesTheWholeStateIfItCannotTellTheChanges(t *testing.T) {
	b := newBook()
	b.cache = &countingCache{}
	add := func(from, to int) {
		for i := from; i < to; i++ {
			b.addEnd(registry.Selector{Tag: fmt.Sprint(i)}, end{Purged: 1, Keep: 1})
		}
	}
	add(0, 10)
	old := b.stateSince(cursor{}).upto
	add(10, 3000)
	recent := b.stateSince(cursor{}).upto
	add(3000, 3100)
	for since, want := range map[cursor]int{{}: 3100, old: 3100, recent: 100, {recent.Journal + 1, recent.Changes}: 3100, {recent.Journal, 1 << 60}: 3100} {
		if s := b.stateSince(since); len(s.ends) != want || s.isPart != (want == 100) {
			t.Errorf("since %v: %d ends, want %d", since, len(s.ends), want)
		}
	}
}
