package history_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// everydayPurges are tags, prefixes and names of other things than services.
func everydayPurges(count int) (list []registry.Selector) {
	for i := range count / 3 {
		page := fmt.Sprint("page-", i)
		list = append(list, registry.Selector{Tag: page}, registry.Selector{Prefix: page}, registry.Selector{Key: registry.Key{Name: page}})
	}
	return list
}

func TestAPurgeThatCoversNothingLeavesNoTrace(t *testing.T) {
	inBubble(t, 1<<30, func(m *member) {
		m.set("a", 9, "canary")
		m.set("b", 9)
		before := nextMinute()
		m.set("a", 1)
		m.set("b", 1)
		canary := []registry.Selector{{Tag: "canary"}}
		m.Purge(canary)
		for range 2 {
			size := m.bytes()
			m.compared.Store(0)
			m.Purge(everydayPurges(100_000))
			if notes, compared := len(m.Notes("")), m.compared.Load(); notes > 0 || compared > 0 || m.bytes() != size {
				t.Fatalf("they have left %d notes and %d bytes, after %d comparisons", notes, m.bytes()-size, compared)
			}
			for range 100 {
				m.Purge(canary)
			}
			if notes := len(m.Notes("")); notes > 1 {
				t.Errorf("a purge that is repeated has left %d notes", notes)
			}
			m.wantAt(t, before, "b9")
			m.crash()
		}
	})
}

func TestAPurgeFindsFormerRecordsByTheTagsThatEachHad(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inBubble(t, 1<<20, func(m *member) {
			m.set("a", 9, "old", "both")
			first := nextMinute()
			m.set("a", 5, "both")
			second := nextMinute()
			m.set("a", 1)
			time.Sleep(50 * time.Minute)
			if restarts {
				m.crash()
				time.Sleep(time.Second)
			}
			m.Purge([]registry.Selector{{Tag: "old"}})
			m.wantAt(t, first, "")
			m.wantAt(t, second, "a5")
			m.Purge([]registry.Selector{{Tag: "both"}})
			m.wantAt(t, second, "")
		})
	}
}

func TestARecordIsComparedOnlyWithThePurgesOfItsOwnNameAndTags(t *testing.T) {
	inBubble(t, 1<<30, func(m *member) {
		const services = 500
		setAll := func(instances int) {
			for i := range services {
				m.set(fmt.Sprint("s", i), instances, fmt.Sprint("tag", i))
			}
		}
		setAll(2)
		before := nextMinute()
		setAll(1)
		for i := 1; i < services; i++ {
			m.Purge([]registry.Selector{{Tag: fmt.Sprint("tag", i)}})
		}
		m.compared.Store(0)
		m.wantAt(t, before, "s02")
		if compared := m.compared.Load(); compared > 2*services {
			t.Errorf("%d comparisons for %d services", compared, services)
		}
	})
}
