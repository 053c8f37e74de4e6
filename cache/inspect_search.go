package cache

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A search passes over memory once, and keeps only the entries that can still be
// on its page or before it. So its memory does not grow with the cache.
type search struct {
	*core
	q     registry.EntrySearch
	us    *upstreams
	began time.Duration
	found registry.FoundEntries
	best  []candidate
	last  *candidate // the last of a full page; what comes after it is only counted
}

type candidate struct {
	rank int64 // by which the search sorts before the name
	e    *entry
}

// SearchEntries returns a page of the entries in memory that fit q, and counts
// them all. If ctx ends first, it returns what it has found until then.
func (c *Cache) SearchEntries(ctx context.Context, q registry.EntrySearch) registry.FoundEntries {
	q.Words = slices.Clone(q.Words)
	for i, word := range q.Words {
		q.Words[i] = strings.ToLower(word)
	}
	s := &search{core: &c.core, q: q, us: c.ups.Load(), began: c.now()}
	s.found = registry.FoundEntries{Entries: []registry.FoundEntry{}, Complete: true, Bare: q.Bare}
	defer lowprio.Begin()()
	lowprio.ForEach(&c.walks.loops, func(yield func(*entry) bool) {
		for e := range c.mem.all() {
			if s.found.Complete = ctx.Err() == nil; !s.found.Complete || !yield(e) {
				return
			}
		}
	}, s.visit)
	s.trim()
	for _, one := range s.best[min(q.Offset, len(s.best)):] {
		u := s.us.byName[one.e.key.Registry]
		row, ok := c.row(u, one.e, s.began)
		if !ok {
			continue
		}
		out := registry.FoundEntry{EntryRow: row}
		if q.Reads == nil {
			out.Owner = c.peers.ownerName(u, row.Name)
		}
		out.Name = u.shown(row.Name)
		if s.summarizes(one.e) {
			out.Summary = summaryOf(one.e.rec)
		}
		s.found.Entries = append(s.found.Entries, out)
	}
	return s.found
}

func (s *search) visit(e *entry) {
	u, q := s.us.byName[e.key.Registry], &s.q
	if u == nil || !q.Reads.AllowIn(u.Kind, u.Name, e.key.Name) {
		return
	}
	row, ok := s.row(u, e, s.began)
	if !ok {
		return
	}
	s.found.Total++
	if q.Registry != "" && q.Registry != u.Name || q.State != "" && q.State != row.State || !s.hasWords(e) ||
		q.Health != "" && q.Health != s.healthOf(e) {
		return
	}
	s.found.Matching++
	one := candidate{s.rankOf(e, &row), e}
	if s.last != nil && s.compare(one, *s.last) > 0 {
		return
	}
	if s.best = append(s.best, one); len(s.best) >= 2*(q.Offset+q.Limit) {
		s.trim()
	}
}

// trim sorts the candidates, and drops those behind the page.
func (s *search) trim() {
	slices.SortFunc(s.best, s.compare)
	if keep := s.q.Offset + s.q.Limit; len(s.best) >= keep && keep > 0 {
		s.best, s.last = s.best[:keep], new(s.best[keep-1])
	}
}

func (s *search) compare(a, b candidate) int {
	order := cmp.Compare(a.rank, b.rank)
	switch s.q.Sort {
	case "", "name":
		order = compareKeys(a.e.key, b.e.key)
	case "registry":
		order = strings.Compare(a.e.key.Registry, b.e.key.Registry)
	}
	if s.q.Descending {
		order = -order
	}
	if order != 0 {
		return order
	}
	return compareKeys(a.e.key, b.e.key)
}

var statesWorstFirst = []string{"stale", "negative", "fresh"}

func (s *search) rankOf(e *entry, row *registry.EntryRow) int64 {
	switch s.q.Sort {
	case "state":
		return int64(slices.Index(statesWorstFirst, row.State))
	case "health":
		if i := slices.Index(registry.EntryHealths, s.healthOf(e)); i >= 0 {
			return int64(i)
		}
		return int64(len(registry.EntryHealths))
	case "instances":
		if s.summarizes(e) {
			return int64(len(e.rec.Instances))
		}
	case "age":
		return row.AgeMS
	case "hits":
		return int64(row.Hits)
	case "bytes":
		return int64(row.Bytes)
	}
	return 0
}

// summarizes reports whether the caller gets a summary of an entry. Only for a
// service is it worth telling that there are no instances.
func (s *search) summarizes(e *entry) bool {
	return e.rec != nil && !s.q.Bare && (len(e.rec.Instances) > 0 || e.rec.Kind == registry.KindService)
}

// healthOf returns "" for an entry without a summary.
func (s *search) healthOf(e *entry) string {
	if !s.summarizes(e) {
		return ""
	}
	health, _ := healthOf(e.rec)
	return health
}

func (s *search) hasWords(e *entry) bool {
	for _, word := range s.q.Words {
		has := func(text string) bool { return strings.Contains(strings.ToLower(text), word) }
		if has(s.us.byName[e.key.Registry].shown(e.key.Name)) {
			continue
		}
		if e.rec == nil || s.q.Bare || e.rec.Kind == registry.KindResponse || !anyTag(e.rec, has) { // its tags are a header
			return false
		}
	}
	return true
}

// anyTag reports whether is holds for a tag of the record or of an instance.
func anyTag(rec *registry.Record, is func(tag string) bool) bool {
	for i := range rec.Instances {
		if slices.ContainsFunc(rec.Instances[i].Tags, is) {
			return true
		}
	}
	return slices.ContainsFunc(rec.Tags, func(tag string) bool { return !mirror.IsCredentialTag(tag) && is(tag) })
}

// healthOf returns the fields Health and Healthy of a [registry.RecordSummary].
func healthOf(rec *registry.Record) (health string, healthy int) {
	known := false
	for i := range rec.Instances {
		h := rec.Instances[i].Health
		if h.Within(registry.DefaultSelect.Health) {
			healthy++
		}
		known = known || h != registry.HealthUnknown
	}
	switch {
	case len(rec.Instances) == 0:
		return "empty", 0
	case healthy == 0:
		return "critical", healthy
	case healthy < len(rec.Instances):
		return "warning", healthy
	case !known:
		return "unknown", healthy
	}
	return "passing", healthy
}

// summaryTags is how many tags a summary has at most.
const summaryTags = 6

func summaryOf(rec *registry.Record) *registry.RecordSummary {
	s := &registry.RecordSummary{Instances: len(rec.Instances)}
	s.Health, s.Healthy = healthOf(rec)
	s.MoreTags = anyTag(rec, func(tag string) bool {
		if slices.Contains(s.Tags, tag) {
			return false
		}
		if len(s.Tags) == summaryTags {
			return true
		}
		s.Tags = append(s.Tags, tag)
		return false
	})
	return s
}
