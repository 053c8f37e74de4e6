package history

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A minute counts from 1970.
type minute int64

func minuteOf(t time.Time) minute { return minute(t.Unix() / 60) }
func (m minute) time() time.Time  { return time.Unix(int64(m)*60, 0).UTC() }

// A sum is what has happened to a registry's services within a minute. The healthy instances at
// each minute are reckoned back from the present ones.
type sum struct {
	Before  int `json:"before"`  // healthy instances at its beginning, as far as they were known then
	Changed int `json:"changed"` // services that have changed or gone
	Gained  int `json:"gained"`  // healthy instances, by changes; evictions do not count
	// Confirmed is the last minute in which the registry still had instances that were lost in this one. A member that was down hears late.
	Confirmed minute `json:"confirmed,omitempty"`

	unseen int // by how much the estimate of the unseen loss has grown; a restart forgets that estimate
}

func (s sum) gained() int { return s.Gained - s.unseen }

// A service is the newest record of a name in any spelling, wherever the cache stores it.
type service struct {
	spelling  string // "": the normal one
	hash      uint64 // 0: it is deleted
	healthy   int
	changedIn minute
	count     int // the number of the count during or after which it was set
}

// A tally has the services of a registry by their normal spellings, so that each instance counts once.
type tally struct {
	services map[string]service
	healthy  int // the sum of services
	unseen   int // how many of these are gone by an estimate
}

type sums struct {
	byMinute   map[minute]map[string]sum // only of those with changes
	byRegistry map[string]*tally
	counts     int    // how many have begun
	countedIn  minute // of the last count; 0: there was none
	moved      bool   // a service has changed since
}

func (s *sums) tallyOf(registryName string) *tally {
	if s.byRegistry[registryName] == nil {
		s.byRegistry[registryName] = &tally{services: map[string]service{}}
	}
	return s.byRegistry[registryName]
}

func (s *sums) healthy(registryName string) int {
	t := s.tallyOf(registryName)
	return max(t.healthy-t.unseen, 0)
}

func (s *sums) update(m minute, registryName string, change func(*sum)) {
	if s.byMinute[m] == nil {
		s.byMinute[m] = map[string]sum{}
	}
	of, hasBegun := s.byMinute[m][registryName]
	if !hasBegun {
		of.Before = s.healthy(registryName)
	}
	change(&of)
	s.byMinute[m][registryName] = of
}

// serviceOf returns what a tally keeps of a record, which may be nil.
func (s *sums) serviceOf(normal registry.Key, rec *registry.Record) (of service) {
	if of.count = s.counts; rec == nil {
		return of
	}
	if of.hash, of.healthy = rec.Hash(), rec.Healthy(); rec.Key.Name != normal.Name {
		of.spelling = strings.Clone(rec.Key.Name)
	}
	return of
}

func (s *sums) add(m minute, normal registry.Key, former registry.Entry, next *registry.Record) {
	t, now := s.tallyOf(normal.Registry), s.serviceOf(normal, next)
	was, isKnown := t.services[normal.Name]
	if !isKnown {
		was = s.serviceOf(normal, former.Record)
		t.healthy += was.healthy
	}
	if catchesUp := next != nil && was.hash != 0 && was.spelling != now.spelling && was.healthy == now.healthy; catchesUp {
		now.spelling, now.hash = was.spelling, was.hash // hashes differ between spellings
	}
	now.changedIn = was.changedIn
	s.update(m, normal.Registry, func(of *sum) {
		if was.hash != 0 && was.hash != now.hash && was.changedIn != m {
			of.Changed, now.changedIn = of.Changed+1, m
		}
		if of.Gained += now.healthy - was.healthy; now.healthy < was.healthy && former.Record != nil {
			of.Confirmed = max(of.Confirmed, minuteOf(time.UnixMilli(former.Verified)))
		} else if now.healthy < was.healthy { // a write has ended the former record, or another spelling has it
			of.Confirmed = max(of.Confirmed, m-1)
		}
	})
	t.services[normal.Name], t.healthy, s.moved = now, t.healthy+now.healthy-was.healthy, true
}

func (s *sums) restore(m minute, byRegistry map[string]sum) { s.byMinute[m] = byRegistry }

// countEvery is after how many minutes the services of a changing registry are counted again, since the cache
// also loses records without a change. A count reads the disk.
const countEvery = 10

// keepCounts counts the services, and follows the estimates of the cache, until ctx ends.
func (h *History) keepCounts(ctx context.Context) {
	for retry.Sleep(ctx, time.Second) == nil {
		_ = h.count() // the next round tries again
		for _, name := range h.cache.ServiceRegistries() {
			h.followEstimate(name)
		}
	}
}

// followEstimate takes over the cache's estimate, and returns how many services are only prefetched. Whoever tells a count calls
// it first: each copy that is renewed moves its loss from the estimate to the tally, so an older estimate has that loss twice.
func (h *History) followEstimate(registryName string) (unconfirmed int) {
	unconfirmed, lost := h.cache.Unconfirmed(registryName)
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.sums.tallyOf(registryName); lost != t.unseen {
		h.sums.update(h.nowLocked(), registryName, func(of *sum) { of.unseen += lost - t.unseen })
		t.unseen = lost
	}
	return unconfirmed
}

// count sets the tallies to what the cache has stored, if that is due. Services that change meanwhile stay as they were told.
func (h *History) count() error {
	h.counting.Lock()
	defer h.counting.Unlock()
	h.mu.Lock()
	s := &h.sums
	if isDue := s.countedIn == 0 || s.moved && h.nowLocked() >= s.countedIn+countEvery; !isDue || h.keep == 0 {
		h.mu.Unlock()
		return nil
	}
	s.counts++
	h.mu.Unlock()
	for _, name := range h.cache.ServiceRegistries() {
		found, verified := map[string]service{}, map[string]int64{}
		err := h.cache.Records(registry.FreezeScope{Registry: name}, func(e *registry.Entry) {
			if normal := h.cache.Normal(e.Key); e.Verified >= verified[normal.Name] {
				normal.Name = strings.Clone(normal.Name)
				found[normal.Name], verified[normal.Name] = s.serviceOf(normal, e.Record), e.Verified
			}
		})
		if err != nil {
			return err
		}
		h.mu.Lock()
		t := s.tallyOf(name)
		maps.DeleteFunc(t.services, func(_ string, of service) bool { return of.count != s.counts })
		maps.Copy(found, t.services)
		t.services, t.healthy = found, 0
		for _, of := range found {
			t.healthy += of.healthy
		}
		h.mu.Unlock()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s.countedIn, s.moved = h.nowLocked(), false
	return nil
}

// Describe adds the state at each full minute, and now, to the history of a registry or of one service.
func (h *History) Describe(to *registry.ServiceHistory) error {
	scope := registry.FreezeScope{Registry: to.Registry, Service: to.Service}
	if scope.Service != "" {
		return h.describeService(scope, to)
	}
	if err := h.count(); err != nil {
		return err
	}
	listed := h.cache.Listed(scope)
	to.Unconfirmed = h.followEstimate(scope.Registry)
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.sums.tallyOf(scope.Registry)
	for name := range listed {
		if _, isKnown := t.services[name]; !isKnown {
			to.Missing++
		}
	}
	healthy := h.sums.healthy(scope.Registry)
	to.Estimated, to.Minutes = t.unseen, rows(h.since, healthy, func(m minute) (int, int) {
		of := h.sums.byMinute[m][scope.Registry]
		healthy -= of.gained()
		return max(healthy, 0), of.Changed
	})
	return nil
}

// describeService gives no instances to the minutes of which this member has no record.
func (h *History) describeService(scope registry.FreezeScope, to *registry.ServiceHistory) error {
	state, err := h.current(scope)
	if err != nil {
		return err
	}
	changes := map[minute][]*registry.Entry{}
	since, err := h.read(0, scope, func(m minute, kind byte, e *registry.Entry) {
		if kind == frameChange {
			changes[m] = append(changes[m], e)
		}
	})
	healthyAt := func(at time.Time) (healthy int) {
		for _, e := range Newest(h.cache.Normal, recordsUpTo(state, at.UnixMilli())) {
			healthy = e.Record.Healthy()
		}
		return healthy
	}
	to.Minutes = rows(since, healthyAt(time.Now()), func(m minute) (int, int) {
		for _, e := range slices.Backward(changes[m]) {
			state[e.Name] = e
		}
		return healthyAt(m.time()), min(len(changes[m]), 1)
	})
	return err
}

// rows goes back from the present number of healthy instances. undo returns that number at the beginning of a
// minute, and how many services have changed within it.
func rows(since minute, healthy int, undo func(minute) (healthy, changed int)) []registry.HistoryMinute {
	now := time.Now().UTC().Truncate(time.Second)
	list := make([]registry.HistoryMinute, max(minuteOf(now)-since+1, 0)+1)
	list[len(list)-1] = registry.HistoryMinute{At: now, Healthy: healthy}
	for i := len(list) - 2; i >= 0; i-- {
		m := since + minute(i)
		list[i].At = m.time()
		list[i].Healthy, list[i+1].Changed = undo(m)
	}
	return list
}

// Healthy returns about how many healthy instances a registry has now.
func (h *History) Healthy(registryName string) int {
	h.followEstimate(registryName)
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sums.healthy(registryName)
}

// A Collapse is the loss of over half of a registry's healthy instances within a few minutes.
type Collapse struct {
	Registry    string
	At          time.Time // the last full minute that is known to lie before it, or the next if that lacks half of the instances
	Before, Now int       // healthy instances
	IsEstimate  bool      // Now rests on a sample
}

const (
	collapseMinutes = 5
	leastCollapse   = 3 // instances; a smaller loss is a usual restart
)

// Collapse returns the collapse of a registry that the history has, if the instances are not back.
func (h *History) Collapse(registryName string) (c Collapse, ok bool) {
	h.followEstimate(registryName)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sums.countedIn == 0 { // the changes so far may be those of only a few of its services
		return c, false
	}
	gained := func(m minute) int { return h.sums.byMinute[m][registryName].gained() }
	now := h.sums.healthy(registryName)
	lostSince := 0
	for m := h.nowLocked(); m >= h.since; m-- {
		lostSince -= gained(m)
		before, lostSoon := max(now+lostSince, h.sums.byMinute[m][registryName].Before), 0 // the cache may have dropped services since
		for later := m; later < m+collapseMinutes; later++ {
			lostSoon -= gained(later)
		}
		isCollapse := gained(m) < 0 && lostSoon >= leastCollapse && 2*min(lostSoon, lostSince) > before
		// Of several minutes that qualify, an earlier one is better only if clearly more was well then.
		if isCollapse && (!ok || 100*before > 101*c.Before) {
			confirmed := cmp.Or(h.sums.byMinute[m][registryName].Confirmed, m-1) // an estimate may come a moment after its sample
			at := max(min(m, confirmed), h.since)
			if 2*gained(at) >= before { // the instances came only within that minute, so its beginning has too few
				at++
			}
			c, ok = Collapse{registryName, at.time(), before, now, h.sums.tallyOf(registryName).unseen > 0}, true
		}
	}
	return c, ok
}
