package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/registry"
)

// LastAbsence reports whether the registry's last word on a key was that it does not exist, and how old that is. It
// holds for as long as a record would in an outage. A lookup never gives such an absence, because its client can
// ask elsewhere. A handler cannot, and would lose a whole page for a key that is optional.
func (c *Cache) LastAbsence(key registry.Key) (age time.Duration, known bool) {
	u := c.ups.Load().byName[key.Registry]
	if u == nil {
		return 0, false
	}
	now, e := c.now(), c.mem.peek(key)
	if e == nil || e.rec == nil && e.by == nil && e.passed == nil { // at most a failure
		list, age, _ := u.servableList(now)
		return age, list != nil && !list.has(key.Name) && u.restricted() == nil
	}
	c.updateMark(u, e)
	age = now - e.confirmedAt()
	lasts := u.freshness.Windows(freshness.Basis{Directives: &registry.NoWishes}).Serve
	return age, e.rec == nil && e.passed == nil && e.mode() < registry.ModeHard && !u.reshaped(e) && age <= lasts
}
