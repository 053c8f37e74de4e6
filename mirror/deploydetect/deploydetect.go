// Package deploydetect tells a deploy from the other changes in the instances of a service. It has no clock.
//
// Registries do not announce a deploy, and many know no versions. So instances that begin to serve at about the
// same time, and with the same version, count as one cohort. When the oldest cohort has gone and another one serves,
// all instances that the service once had are replaced, whether at once or one by one. Instances that are added
// and taken away again, or that fail and return, leave the oldest cohort in place.
package deploydetect

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// changeSpan is how long a change is taken to go on after an instance has arrived.
	changeSpan = 5 * time.Minute
	// deployDelay lets all members see a deploy before the first one invalidates, which then counts for all.
	deployDelay = 2 * time.Second
	// flapDelay takes its place if the old instances may only have failed.
	flapDelay = 30 * time.Second
	// leastPause lies between two replacements, and stragglerPause before one for a straggler.
	leastPause, stragglerPause = 10 * time.Second, time.Minute
)

// An Instance is one that the registry lists for the mirror.
type Instance struct {
	Key     string // differs if the ID, the address or the version does
	Version string
	Healthy bool
}

// A State is what must outlast a restart, during which the service may be deployed.
type State struct {
	Cohorts map[string]int `json:"cohorts"` // by key; they count from 1
	Oldest  int            `json:"oldest"`  // the first cohort whose responses may still be fresh
	Newest  int            `json:"newest"`
}

// A Tracker follows one service. It is safe for concurrent use.
type Tracker struct {
	purged func() uint64

	mu       sync.Mutex // protects the fields below
	state    State
	listed   []Instance
	missing  map[string]time.Time // since when the registry has not listed an instance of state
	version  string               // of the newest cohort
	arrived  time.Time            // when that has last grown
	vacated  time.Time            // since when only others than the oldest cohort serve; zero: that is not so
	replaced time.Time            // when the last cohort was given up
	reported time.Time            // when Replaced was last true
	mark     uint64               // what purged returned when listed last changed

	// survivors were there at the last replacement. An old instance that was added just before a deploy
	// passes for a new one. Such a straggler shows itself by leaving soon after the others.
	survivors []string
}

// New returns a tracker that goes on from a state, which may be zero. purged returns a number that
// grows with each invalidation of the whole mirror.
func New(from State, purged func() uint64) *Tracker {
	if from.Cohorts = maps.Clone(from.Cohorts); from.Cohorts == nil {
		from = State{Cohorts: map[string]int{}}
	}
	return &Tracker{state: from, purged: purged, missing: map[string]time.Time{}}
}

// State returns a copy.
func (t *Tracker) State() State {
	t.mu.Lock()
	defer t.mu.Unlock()
	return State{maps.Clone(t.state.Cohorts), t.state.Oldest, t.state.Newest}
}

// Observe takes the present instances, and keeps the slice.
func (t *Tracker) Observe(now time.Time, listed []Instance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Equal(listed, t.listed) {
		t.listed, t.mark = listed, t.purged()
	}
	if !slices.ContainsFunc(listed, func(in Instance) bool { return in.Healthy }) { // an outage replaces nothing
		t.vacated = time.Time{}
		return
	}
	t.noteArrivals(now)
	t.noteMissing(now)
	if t.oldestServing() == t.state.Oldest {
		t.vacated = time.Time{}
	} else if t.vacated.IsZero() {
		t.vacated = now
	}
}

func (t *Tracker) noteArrivals(now time.Time) {
	s := &t.state
	if s.Newest == 0 {
		s.Oldest, s.Newest = 1, 1
		for _, in := range t.listed {
			s.Cohorts[in.Key] = 1
		}
	}
	for _, in := range t.listed {
		if !in.Healthy || s.Cohorts[in.Key] != 0 {
			continue
		}
		if s.Newest == s.Oldest || !t.isChanging(now) || in.Version != t.version {
			s.Newest++
		}
		s.Cohorts[in.Key], t.version, t.arrived = s.Newest, in.Version, now
	}
}

// noteMissing remembers an instance for a while, because some registries list only the healthy ones.
func (t *Tracker) noteMissing(now time.Time) {
	absent, missing := maps.Clone(t.state.Cohorts), map[string]time.Time{}
	for _, in := range t.listed {
		delete(absent, in.Key)
	}
	for key := range absent {
		switch since, known := t.missing[key]; {
		case !known:
			missing[key] = now
		case now.Sub(since) < changeSpan:
			missing[key] = since
		default:
			delete(t.state.Cohorts, key)
		}
	}
	t.missing = missing
}

func (t *Tracker) isChanging(now time.Time) bool { return now.Sub(t.arrived) < changeSpan }

func (t *Tracker) oldestServing() int {
	oldest := math.MaxInt
	for _, in := range t.listed {
		if in.Healthy {
			oldest = min(oldest, t.state.Cohorts[in.Key])
		}
	}
	return oldest
}

// Replaced reports once that the mirror must be invalidated. It does not if that has happened since the
// instances last changed, because no response of an old instance is fresh then.
func (t *Tracker) Replaced(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.dropOldest(now) && !t.dropStragglers(now) {
		return false
	}
	t.reported = now
	return t.purged() <= t.mark
}

// dropOldest forgets the cohorts that have gone, so a rollback to their instances is a deploy like any other.
func (t *Tracker) dropOldest(now time.Time) bool {
	if t.vacated.IsZero() || now.Sub(t.reported) < leastPause {
		return false
	}
	s, delay := &t.state, flapDelay
	onlyFails := slices.ContainsFunc(t.listed, func(in Instance) bool { return s.Cohorts[in.Key] == s.Oldest })
	switch changing := t.isChanging(now); {
	case onlyFails && !changing:
		return false
	case changing && !onlyFails:
		delay = deployDelay
	}
	if now.Sub(t.vacated) < delay {
		return false
	}
	s.Oldest, t.vacated, t.replaced, t.survivors = t.oldestServing(), time.Time{}, now, nil
	maps.DeleteFunc(s.Cohorts, func(_ string, cohort int) bool { return cohort < s.Oldest })
	for _, in := range t.listed {
		if in.Healthy {
			t.survivors = append(t.survivors, in.Key)
		}
	}
	return true
}

func (t *Tracker) dropStragglers(now time.Time) bool {
	if now.Sub(t.reported) < stragglerPause {
		return false
	}
	before := len(t.survivors)
	t.survivors = slices.DeleteFunc(t.survivors, func(key string) bool {
		since, missing := t.missing[key]
		return missing && since.Sub(t.replaced) < changeSpan && now.Sub(since) >= flapDelay
	})
	return len(t.survivors) < before
}

// MayDiffer reports whether a change is under way, in which two instances may have different files.
// One to another version lasts for as long as both serve.
func (t *Tracker) MayDiffer(now time.Time, a, b Instance) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state.Cohorts[a.Key] != t.state.Cohorts[b.Key] && (t.isChanging(now) || a.Version != b.Version)
}
