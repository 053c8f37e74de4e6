package cache

import (
	"cmp"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// An ailment is the reason why a watch cannot report all changes: it has
// failed, or the registry said something about no single name that cannot be
// read.
type ailment struct{ text atomic.Pointer[string] }

// note sets the reason. nil means that the watch is well.
func (a *ailment) note(err *registry.UpstreamError) {
	switch {
	case err != nil:
		text := clipped(err.Err.Error())
		a.text.Store(&text)
	case a.text.Load() != nil:
		a.text.Store(nil)
	}
}

func (a *ailment) String() string {
	if text := a.text.Load(); text != nil {
		return *text
	}
	return ""
}

// ails returns what is wrong with the watches of the registry, or "". The
// registry may answer lookups all the same.
func (u *upstream) ails() string {
	if text := u.list.ailment.String(); text != "" {
		return text
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, w := range u.watches {
		if text := w.ailment.String(); text != "" {
			return text
		}
	}
	return ""
}

// degraded returns everything that is wrong with the registry, for operators.
func (u *upstream) degraded(now time.Duration) (reasons []string) {
	say := func(format string, args ...any) {
		reasons = append(reasons, "registry "+u.Name+fmt.Sprintf(format, args...))
	}
	ails := u.ails()
	beyond, down := u.beyond(now)
	switch s := u.breaker.Status(); {
	case s.Down() && s.LastSuccess >= 0:
		say(" down %s: %s", (now - s.Streak.Began).Round(time.Second), cmp.Or(ails, u.unreached()))
	case s.Down():
		say(" down: %s", cmp.Or(ails, u.unreached()))
	case down:
		say(" down: %s", beyond)
	case beyond != "":
		say(": %s", beyond)
	case !u.reaches():
		say(" down: %s", u.unreached())
	case ails != "":
		say(": %s", ails)
	}
	if n := u.warm.lacking(); n > 0 {
		say(": cache.memory has no room for %d of the names to keep warm", n)
	}
	if err := u.crowded(); err != nil {
		say(": %v", err)
	}
	if why := u.fallbackReason(); why != "" {
		say(": %s, so answers are fresh for at most %s", why, u.fallbackTTL())
	}
	switch n, shown := u.flaws.status(); n {
	case 0:
	case 1:
		say(": what cannot be read is left out: %s", shown[0])
	default:
		say(": something of %d services cannot be read; the first: %s", n, shown[0])
	}
	return reasons
}
