package face

import (
	"container/list"
	"encoding/binary"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/registry"
)

// An Engine is what views need from the cache.
type Engine interface {
	registry.Charger
	// Version returns a number that changes when any answer may have changed or gone
	// stale before the end of its TTL.
	Version() uint64
	// ListedTags returns the tags that a registry's list of names gives a service,
	// and an index that moves with them and with the list's revision. They are as old
	// as that list.
	ListedTags(key registry.Key) (tags []string, index uint64, ok bool)
	// MemoryLimit returns cache.memory.
	MemoryLimit() int
	// Full reports whether a new record evicts another one.
	Full() bool
}

// An Audience are the callers who may share a view.
type Audience struct {
	Views    *Views
	Key      string // their rights, the generation of the filters, and what these read of a request
	Filtered bool   // filters judge their lookups
	Noted    bool   // each request must make lookups of its own, because it says no-cache, or somebody wants to know who reads
	Index    uint64 // of the last change of a filter
}

// ViewOf returns the present state of a view, which the call shares with its [Audience].
func ViewOf(c Call, q *ViewQuery) (View, error) {
	a := c.Audience()
	return a.Views.get(c, q, &a)
}

// KeyOf joins texts so that no other list of texts gives the same key.
func KeyOf(parts ...string) string {
	key := make([]byte, 0, 256)
	for _, part := range parts {
		key = append(binary.AppendUvarint(key, uint64(len(part))), part...)
	}
	return string(key)
}

const (
	buildsAtOnce  = 2
	shareOfMemory = 4    // views keep at most this part of cache.memory
	viewOverhead  = 1024 // bytes of a view apart from its key and its body
	// costlyWait is how long a build with an expression or with filters waits for a place. A
	// slow one keeps its place for seconds, and takes turns with others anyway.
	costlyWait = time.Second
	// keptIdle is longer than a blocking request waits, whose index would move if
	// its view were dropped.
	keptIdle = 15 * time.Minute
	// contentBits are the bits of an index that are a hash of the content, see
	// [registry.Clock].
	contentBits = 1<<12 - 1
)

// Views keep the bodies that are made of many services. A request costs one of
// three things:
//
//   - nothing, while all parts are fresh and the engine's version is the same,
//   - a survey, which looks up each service and finds that none has changed,
//   - a survey and a build.
//
// Equal requests that come meanwhile share the next survey. Only under filters,
// whose verdicts may depend on anything, each request makes its own.
type Views struct {
	engine         Engine
	builds, costly chan struct{} // places for builds

	mu    sync.Mutex // protects the fields below, and those of each kept view that say so
	byKey map[string]*kept
	idle  list.List // of the views that no request uses, the one that was used last in front
	bytes int       // charged to the engine
}

// A kept view serves the requests with one key.
type kept struct {
	key      string
	updating sync.Mutex // held during a survey and its build
	state    atomic.Pointer[viewState]

	// Views.mu protects these.
	users, size int
	used        time.Time
	place       *list.Element // in Views.idle
}

// A viewState is the outcome of one survey. It never changes.
type viewState struct {
	View
	built             bool // the view has its body; after a failure, it is the last one
	content           uint64
	records, selected digest

	err     error // why the survey failed
	began   time.Time
	fresh   time.Duration
	left    time.Duration
	version uint64
}

// NewViews returns the views of a server.
func NewViews(engine Engine) *Views {
	return &Views{engine: engine, byKey: map[string]*kept{}, builds: make(chan struct{}, buildsAtOnce), costly: make(chan struct{}, buildsAtOnce)}
}

func (vs *Views) get(c Call, q *ViewQuery, a *Audience) (View, error) {
	came, shares := time.Now(), !a.Filtered && !a.Noted
	s := &q.Select
	k := vs.acquire(KeyOf(a.Key, q.Key, KeyOf(q.From...), q.Prefix, KeyOf(q.Names...),
		strconv.Itoa(int(s.Health)), KeyOf(s.Tags...), s.Version, s.Zone, s.Port))
	defer vs.release(k)
	if last := k.state.Load(); shares && vs.holds(last) {
		return last.now()
	}
	start := walk{call: c, query: q, engine: vs.engine, filtered: a.Filtered}
	var early *surveyed
	if a.Filtered { // a filter may be slow, and must not hold up the others
		early = surveyOf(start)
	}
	k.updating.Lock()
	defer k.updating.Unlock()
	last := k.state.Load()
	if shares && (last.began.After(came) || vs.holds(last)) {
		return last.now()
	}
	if early == nil || early.overtakenBy(last) {
		early = surveyOf(start)
	}
	next, err := vs.update(start, early, last, a.Index)
	if err == nil && next.expired() { // the next survey renews that part, or leaves it out
		next, err = vs.update(start, surveyOf(start), next, a.Index)
	}
	if err != nil {
		return View{}, err
	}
	k.state.Store(next)
	return next.now()
}

// holds reports whether a survey would find the same again.
func (vs *Views) holds(s *viewState) bool {
	return s.fresh > 0 && time.Since(s.began) < s.fresh && vs.engine.Version() == s.version
}

// expired reports whether a part has become too old since the survey began.
func (s *viewState) expired() bool { return s.err == nil && time.Since(s.began) > s.left }

var errExpired = errors.New("a service has become older than stale_if_error allows while the list was made")

// now returns the view with its present age.
func (s *viewState) now() (View, error) {
	if s.err != nil {
		return View{}, s.err
	}
	if s.From.Stale && s.expired() {
		return View{}, IncompleteError{errExpired}
	}
	v := s.View
	passed := time.Since(s.began)
	v.From.Age, v.Live.Age = v.From.Age+passed, v.Live.Age+passed
	return v, nil
}

// A surveyed view is a walk that has ended.
type surveyed struct {
	walk
	err     error
	began   time.Time
	version uint64
}

func surveyOf(w walk) *surveyed {
	s := &surveyed{walk: w, began: time.Now(), version: w.engine.Version()}
	s.err = s.run()
	return s
}

// overtakenBy reports whether a later survey has found other records. A view must not go back.
func (s *surveyed) overtakenBy(last *viewState) bool {
	return last.began.After(s.began) && last.records != s.records
}

// update builds a view if its survey has found a change. An error of the survey is
// a part of the state. One of the build concerns only this request, whose client may
// have left.
func (vs *Views) update(start walk, found *surveyed, last *viewState, leastIndex uint64) (*viewState, error) {
	next, w := *last, found.walk
	if next.began, next.version, next.err = found.began, found.version, found.err; next.err != nil {
		next.fresh = 0
		return &next, nil
	}
	if !last.built || w.records != last.records || w.selected != last.selected {
		start.known = w.held
		w = start
		var err error
		if next.Body, next.content, err = vs.build(&w); err != nil {
			return nil, err
		}
		// Filters that pick by chance do not move the index, or no client could wait.
		if last.Index == 0 || next.content != last.content && w.records != last.records {
			next.Index = max(w.index, leastIndex, last.Index+contentBits+1)&^contentBits | next.content&contentBits
		}
	}
	next.built, next.records, next.selected, next.fresh = true, w.records, w.selected, w.fresh
	next.left = w.left
	next.From, next.Live, next.Lack, next.Listed = w.from, w.live, w.Lack, w.lookups == 0 && w.services > 0
	return &next, nil
}

func (vs *Views) build(w *walk) (body Body, content uint64, err error) {
	places, impatient := vs.builds, (<-chan time.Time)(nil)
	asksFilters := w.filtered && w.known == nil
	if w.query.Costly || asksFilters {
		places, impatient = vs.costly, time.After(costlyWait)
	}
	select {
	case places <- struct{}{}:
		defer func() { <-places }()
	case <-impatient:
	}
	if w.query.NewTags != nil {
		w.tags = w.query.NewTags()
		w.builder = w.tags
	} else {
		w.builder = w.query.New()
	}
	if err := w.run(); err != nil {
		return Body{}, 0, err
	}
	body, content, err = w.builder.Finish(&w.Gaps)
	// Only the contentBits of w.listed are equal on all nodes, and only those reach clients.
	return body, content ^ uint64(w.hashed) ^ w.listed, err
}

func hashOf(text string) uint64 { return xxhash.Sum64String(text) }

// acquire returns the view of a key, which stays until the caller releases it.
func (vs *Views) acquire(key string) *kept {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	k := vs.byKey[key]
	switch {
	case k == nil:
		k = &kept{key: key}
		k.state.Store(&viewState{})
		vs.byKey[key] = k
	case k.users == 0:
		vs.idle.Remove(k.place)
	}
	k.users++
	return k
}

// release charges what a view has grown by, and drops idle views beyond the limit.
func (vs *Views) release(k *kept) {
	limit := vs.engine.MemoryLimit() / shareOfMemory
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if k.users--; k.users > 0 {
		return
	}
	last := k.state.Load()
	size := last.Body.memory()
	if size > limit { // it would push out all others; only its index stays
		last = &viewState{View: View{Index: last.Index}, content: last.content, records: last.records}
		k.state.Store(last)
		size = 0
	}
	k.used, k.place = time.Now(), vs.idle.PushFront(k)
	vs.chargeLocked(k, viewOverhead+len(k.key)+size)
	vs.dropLocked(func(*kept) bool { return vs.bytes > limit })
}

// Sweep drops the views that nobody has asked for in a long time.
func (vs *Views) Sweep(now time.Time) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	vs.dropLocked(func(k *kept) bool { return now.Sub(k.used) > keptIdle })
}

// dropLocked drops the view that was idle longest, for as long as due says so.
func (vs *Views) dropLocked(due func(*kept) bool) {
	for vs.idle.Len() > 0 && due(vs.idle.Back().Value.(*kept)) {
		k := vs.idle.Remove(vs.idle.Back()).(*kept)
		delete(vs.byKey, k.key)
		vs.chargeLocked(k, 0)
	}
}

func (vs *Views) chargeLocked(k *kept, size int) {
	more := size - k.size
	k.size, vs.bytes = size, vs.bytes+more
	if more != 0 {
		vs.engine.Charge(more)
	}
}
