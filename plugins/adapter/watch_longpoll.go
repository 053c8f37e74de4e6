package adapter

import (
	"errors"

	"github.com/edgecache/edgecache/registry"
)

// A blocking query may wait for ten minutes, and looks like a dead connection meanwhile. The host
// cannot trust a watch for so long, and must not call a quiet registry a failure either. So it ends
// the wait, and has the guest report all names again. That cannot block, and so it either confirms
// the names or shows that the registry hangs.

var errStillWaiting = errors.New("the registry has had no news in time")

// mayBeLongPoll reports whether a call that has returned this code may have waited for a change.
func (c *call) mayBeLongPoll(code int32) bool {
	return c.polls && c.from != nil && (*c.from != "" || code <= 0)
}

// isStillWaiting reports whether the time of a poll with a cursor has ended while it waited for the
// registry, rather than while it computed, or repeated a request that fails.
func (c *call) isStillWaiting() bool {
	asked := c.requests > 0 || c.touched
	waited := c.late && c.Used.Worked < pollTime/2
	return c.from != nil && asked && waited && !isFailure(c.status)
}

// startOver makes the next call report all names. It takes a new instance, because the old one
// was stopped in the middle of a call.
func (w *watch) startOver() {
	w.gen.Tell(registry.PluginLine{Kind: "info", Text: "the registry has had no news in time, so the node reads all names again; a wait of 50 s would spare that"})
	w.cursor = nil
	w.replace(nil)
}
