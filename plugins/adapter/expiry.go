package adapter

import (
	"strconv"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A guest says with an output of its own when a value ends. A field of the record
// would make older hosts reject the record, while they ignore an unknown output.

// maxExpiry is the longest time that a value can be said to last. A longer one is
// cut to it, so that no sum of times overflows.
const maxExpiry = 10 * 365 * 24 * time.Hour

// An expiry is what a guest has said of the end of a value.
type expiry struct {
	in   time.Duration // 0: the value does not end
	said time.Time
}

// setExpiry reads the output, and returns the code for the guest.
func (c *call) setExpiry(text string) uint64 {
	ms, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return c.ends("output", guest.CodeInvalid, "output %d: %q: milliseconds in decimal digits expected", outputExpiry, text)
	}
	ms = min(max(ms, 1), uint64(maxExpiry.Milliseconds()))
	c.expiry = expiry{in: time.Duration(ms) * time.Millisecond, said: time.Now()}
	return guest.CodeOK
}

// left returns the [registry.Freshness.Expires] of an event, whose age counts from now.
func (e expiry) left() time.Duration {
	if e.in == 0 {
		return 0
	}
	return max(e.in-time.Since(e.said), time.Millisecond)
}

// notModified returns the result of a lookup that has confirmed a record, which has
// this much time left; 0: it does not end.
func notModified(left time.Duration) error {
	if left == 0 {
		return registry.ErrNotModified
	}
	said := &registry.NotModified{Wishes: registry.NoWishes}
	said.Wishes.Expires = left
	return said
}
