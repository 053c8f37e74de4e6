package server

import (
	"strings"
	"sync/atomic"
)

// Each browser has its own Accept, and so its own name for a page. If the cache has answered one name with the fresh response
// of another, it would do so again until that response changes. An alias spares the later requests that search.

// maxAliases take 32 KiB while they are empty. A name that has lost its slot is searched for again.
const maxAliases = 1 << 12

type alias struct {
	name, of string
	index    uint64 // of the record
}

// aliases are nil if no response of a mirror can be a hit under another name.
type aliases []atomic.Pointer[alias]

func (c *conn) aliasSlot() *atomic.Pointer[alias] {
	return &c.setup.aliases[c.server.digest(c.query.Name)%maxAliases]
}

// lookUpAlias returns the hit that the request's name has had before, if it still is one. It does not allocate for that.
func (c *conn) lookUpAlias() (got found, ok bool) {
	if c.setup.aliases == nil {
		return got, false
	}
	a, own := c.aliasSlot().Load(), c.query.Name
	if a == nil || a.name != own {
		return got, false
	}
	c.query.Name = a.of
	got.Answer, got.err = c.lookUpHeld()
	if c.query.Name = own; got.err != nil || got.Stale || got.Record.Index != a.index {
		return found{}, false
	}
	h := c.setup.headOf(got.Record)
	return got, c.selectionOf(h) == h.Selection && !c.missesGzip(got.Record)
}

// noteAlias takes the result of each lookup that may have fetched.
func (c *conn) noteAlias(got *found) {
	if c.setup.aliases == nil || c.query.Private {
		return
	}
	slot := c.aliasSlot()
	if got.err == nil && got.Hit && !got.Stale && got.Record.Key.Name != c.query.Name {
		slot.Store(&alias{strings.Clone(c.query.Name), got.Record.Key.Name, got.Record.Index})
	} else if a := slot.Load(); a != nil && a.name == c.query.Name { // the name may have a newer response of its own now
		slot.CompareAndSwap(a, nil)
	}
}
