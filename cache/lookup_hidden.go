package cache

import (
	"github.com/edgecache/edgecache/registry"
)

// Peek returns the record that memory has of a key, of any age, or nil. Unlike a
// lookup, it keeps no entry from eviction, and has none refreshed.
func (c *Cache) Peek(key registry.Key) *registry.Record { return c.mem.peek(key).record() }

// Absence returns what a lookup would give if no registry had the name. It stands in
// for a name that the caller must not learn of.
func (c *Cache) Absence(q *registry.Query) (registry.Answer, error) {
	order, _ := c.ups.Load().named(q.Registry, q.Reads) // a registry that is gone has no names either
	f := found{class: classAbsent, hit: true}
	var outcomes []registry.Outcome
	for _, u := range order {
		if !u.answers(q) || q.Registry == "" && !u.joins(q.Kind) {
			continue
		}
		outcomes = append(outcomes, f.outcome(u.Name))
		f.ttl = u.policy.NegativeTTL
		if index, v := u.provenAbsence(c.now()); index != 0 {
			f.index, f.age, f.ttl = max(f.index, index), v.Age, v.TTL
		}
	}
	return c.answerAbsent(nil, q, f, outcomes)
}
