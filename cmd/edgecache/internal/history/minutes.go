package history

import (
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A minute counts from 1970.
type minute int64

func minuteOf(t time.Time) minute { return minute(t.Unix() / 60) }
func (m minute) time() time.Time  { return time.Unix(int64(m)*60, 0).UTC() }

// A sum is what has happened to a registry's services within a minute.
type sum struct {
	Before  int `json:"before"`  // healthy instances at its beginning
	Changed int `json:"changed"` // services that have changed or gone
	Gained  int `json:"gained"`  // healthy instances, by changes; evictions do not count
	// Confirmed is the last minute in which the registry still had instances that were lost in this one. A member that was down hears late.
	Confirmed minute `json:"confirmed,omitempty"`
}

type sums struct {
	byMinute map[minute]map[string]sum // only of those with changes
	healthy  map[string]int            // by registry: the last count, and the changes since
	moved    bool                      // there are such changes
}

func (s *sums) add(m minute, former registry.Entry, next *registry.Record, isFirst bool) {
	if s.byMinute[m] == nil {
		s.byMinute[m] = map[string]sum{}
	}
	of, begun := s.byMinute[m][former.Registry]
	if !begun {
		of.Before = s.healthy[former.Registry]
	}
	if isFirst && former.Record != nil {
		of.Changed++
	}
	gained := next.Healthy() - former.Record.Healthy()
	if of.Gained += gained; gained < 0 {
		of.Confirmed = max(of.Confirmed, minuteOf(time.UnixMilli(former.Verified)))
	}
	s.byMinute[m][former.Registry], s.moved = of, true
	s.healthy[former.Registry] = max(s.healthy[former.Registry]+gained, 0)
}

// correct takes a count, and returns the minutes whose sums that has changed. The cache also gains and loses
// records without a change, above all while it reads its disk, so the last two minutes are reckoned back from the count.
func (s *sums) correct(healthy map[string]int, now minute) (corrected []minute) {
	s.healthy = healthy
	for name, before := range healthy {
		for m := now; m >= now-1; m-- {
			of, ok := s.byMinute[m][name]
			if before = max(before-of.Gained, 0); ok && of.Before != before {
				of.Before, corrected = before, append(corrected, m)
				s.byMinute[m][name] = of
			}
		}
	}
	return corrected
}

func (s *sums) restore(m minute, byRegistry map[string]sum) { s.byMinute[m] = byRegistry }

// Minutes returns the state of a registry at each full minute of the history, and now.
func (h *History) Minutes(registryName string) []registry.HistoryMinute {
	h.count()
	h.mu.Lock()
	defer h.mu.Unlock()
	return rows(h.since, h.sums.healthy[registryName], func(m minute) (sum, bool) {
		of, ok := h.sums.byMinute[m][registryName]
		return of, ok
	})
}

// MinutesOf does the same for one service. It has no instances where this member has no record.
func (h *History) MinutesOf(scope registry.FreezeScope) ([]registry.HistoryMinute, error) {
	current, err := h.cache.Records(scope)
	if err != nil {
		return nil, err
	}
	since, _ := h.Since()
	healthy, changes := 0, map[minute]sum{}
	for _, e := range current {
		healthy = e.Record.Healthy()
	}
	_, err = h.changesSince(minuteOf(since), scope, func(m minute, former *registry.Entry) {
		if _, again := changes[m]; !again {
			changes[m] = sum{Before: former.Record.Healthy(), Changed: 1}
		}
	})
	return rows(minuteOf(since), healthy, func(m minute) (sum, bool) {
		of, ok := changes[m]
		return of, ok
	}), err
}

// rows goes back from the present number of healthy instances.
func rows(since minute, healthy int, sumOf func(minute) (sum, bool)) []registry.HistoryMinute {
	now := time.Now().UTC().Truncate(time.Second)
	list := make([]registry.HistoryMinute, max(minuteOf(now)-since+1, 0)+1)
	list[len(list)-1] = registry.HistoryMinute{At: now, Healthy: healthy}
	for i := len(list) - 2; i >= 0; i-- {
		m := since + minute(i)
		if of, ok := sumOf(m); ok {
			healthy, list[i+1].Changed = of.Before, of.Changed
		}
		list[i] = registry.HistoryMinute{At: m.time(), Healthy: healthy}
	}
	return list
}

// Healthy returns about how many healthy instances a registry has now.
func (h *History) Healthy(registryName string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sums.healthy[registryName]
}

// A Collapse is the loss of over half of a registry's healthy instances within a few minutes.
type Collapse struct {
	Registry    string
	At          time.Time // the last full minute that is known to lie before it
	Before, Now int       // healthy instances
}

const (
	collapseMinutes = 5
	leastCollapse   = 3 // instances; a smaller loss is a usual restart
)

// Collapse returns the collapse of a registry that the history has, if the instances are not back.
func (h *History) Collapse(registryName string) (c Collapse, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	gained := func(m minute) int { return h.sums.byMinute[m][registryName].Gained }
	lostSince := 0
	for m := max(h.minute, minuteOf(time.Now())); m >= h.since; m-- {
		lostSince -= gained(m)
		before, lostSoon := h.sums.byMinute[m][registryName].Before, 0
		for later := m; later < m+collapseMinutes; later++ {
			lostSoon -= gained(later)
		}
		isCollapse := gained(m) < 0 && lostSoon >= leastCollapse && 2*lostSoon > before && 2*lostSince > before && 2*h.sums.healthy[registryName] < before
		// Of several minutes that qualify, an earlier one is better only if clearly more was well then.
		if isCollapse && (!ok || 100*before > 101*c.Before) {
			at := max(min(m, h.sums.byMinute[m][registryName].Confirmed), h.since)
			c, ok = Collapse{registryName, at.time(), before, h.sums.healthy[registryName]}, true
		}
	}
	return c, ok
}
