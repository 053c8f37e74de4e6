package adapter_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// recordsOfNextPoll returns how many records the cache gets of one poll, which takes a second after a pause of ten.
func (p *pagedRegistry) recordsOfNextPoll() int {
	synctest.Wait() // a poll may end at this very moment
	before := p.cache.Stats().WatchEvents
	time.Sleep(11 * time.Second)
	synctest.Wait()
	return int(p.cache.Stats().WatchEvents-before) - 1 // one event ends the list
}

func TestAPollPassesOnOnlyTheRecordsThatTheCacheLacks(t *testing.T) {
	p := &pagedRegistry{pages: 20, takes: time.Second}
	p.run(t, 10*time.Second, func(t *testing.T) {
		expect := func(when string, want int) {
			t.Helper()
			if got := p.recordsOfNextPoll(); got != want {
				t.Fatalf("%s: %d records, want %d", when, got, want)
			}
		}
		for range 10 { // longer than the TTL
			expect("without a change", 0)
			p.mustBe("up", "0")
		}
		p.id.Add(1)
		expect("after a change of all", p.pages)
		expect("a poll later", 0)
		p.mustBe("up", "1")

		time.Sleep(9900 * time.Millisecond) // until a poll is about to end, so that no fetch is quicker
		p.cache.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Name: "s7"}}}})
		expect("after an invalidation", 1)
		p.hangs.Store(true)
		time.Sleep(40 * time.Second)
		if got := p.answer("s7"); got != "stale 1" {
			t.Errorf("in an outage, the name that was invalidated is %q", got)
		}
	})
}

func TestAPollBringsEvictedRecordsBack(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Second, memory: 1 << 20}
	for i := range 60 {
		p.beside += fmt.Sprintf(`, {"name": "large%d", "instances": [{"id": "0", "address": "10.0.0.1", "metadata": {"a": %q}}]}`, i, strings.Repeat("x", 20_000))
	}
	p.run(t, 10*time.Second, func(t *testing.T) {
		if p.recordsOfNextPoll() == 0 {
			t.Error("memory cannot hold all records, and a poll has passed on none")
		}
	})
}

// A record with a document cannot be united with another.
func TestOfTwoRecordsWithOneNameTheLastStaysInEachPoll(t *testing.T) {
	p := &pagedRegistry{pages: 1, takes: time.Second, beside: `, {"name": "s0", "document": {"a": 1}, "instances": [{"id": "last", "address": "10.0.0.1"}]}`}
	p.run(t, 10*time.Second, func(t *testing.T) {
		for range 3 {
			p.recordsOfNextPoll()
			if got := p.cache.Peek(registry.Key{Registry: "r", Name: "s0"}).Instances[0].ID; got != "last" {
				t.Fatalf("the cache has the instance %q", got)
			}
		}
	})
}
