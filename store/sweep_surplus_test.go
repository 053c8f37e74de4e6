package store

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestAnEvictionTakesTheOverdueThenTheSurplusAndThenTheOldest(t *testing.T) {
	t.Parallel()
	s := openJudged(t)
	for i := range 3 {
		mustWrite(t, s, []*registry.Stored{expiring(fmt.Sprint(i), time.Duration(i+1)*time.Minute, 10)}, nil)
	}
	mustWrite(t, s, []*registry.Stored{expiring("overdue", -time.Minute, 10)}, nil)
	s.EvictInTurn(func() []func(registry.Key) bool {
		return []func(registry.Key) bool{func(k registry.Key) bool { return k.Name == "2" }}
	})
	for i, name := range []string{"overdue", "2", "0"} {
		if _, err := s.evictBytes(s.dir.Load(), 1, false); err != nil {
			t.Fatal(err)
		}
		if e, err := getName(t, s, name); e != nil || err != nil || keys(t, s, familyEntry) != 3-i {
			t.Errorf("eviction %d has not taken just the entry %s: %v", i+1, name, err)
		}
	}
}
