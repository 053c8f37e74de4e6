package client

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// follow hears of changes from one node after the other, until the cache
// closes. It sends to first once it is known whether a node can be used: nil, or
// the error if all nodes refuse.
func (n *near) follow(first chan<- error) {
	all := ""
	w := watch{c: n.client, view: "names", retry: firstRetry, q: WatchQuery{Prefix: &all, Query: Query{Registry: n.o.Registry, Kind: n.o.Kind}}}
	w.handle = func(f frame) error {
		n.hear(f)
		if f.event == string(Synced) {
			tell(first, nil)
		}
		return nil
	}
	n.missed(w.node)
	for lost := 0; ; { // how many connections in a row did not last
		began, node := n.now(), w.node
		err := w.follow(n.ctx, lost/len(n.client.nodes.urls)) // another node is tried at once; if none works, the pauses grow
		n.live.Store(0)
		if n.ctx.Err() != nil {
			return
		}
		if lost++; n.now()-began > lastRetry {
			lost = 0
		}
		if over, refusal := w.moveOn(err); over {
			tell(first, refusal)
		}
		if w.node != node {
			w.id = ""
			n.missed(w.node)
		}
	}
}

// tell sends the first result. Nobody reads further ones.
func tell(first chan<- error, err error) {
	select {
	case first <- err:
	default:
	}
}

// A notice is the data of the event change. Without a name, prefix and tag, it
// is about everything.
type notice struct {
	Name   string `json:"name"`
	Prefix string `json:"prefix"`
	Tag    string `json:"tag"`
	Mode   string `json:"mode"`
	Index  uint64 `json:"index"`

	turn uint64 // when it came
}

// covers reports whether the notice is about what is held of a name.
func (c *notice) covers(name string, h *held) bool {
	return h.fetched <= c.turn && strings.HasPrefix(name, c.Prefix) && (c.Tag == "" || slices.Contains(h.tags, c.Tag))
}

// hear applies an event of the watch.
func (n *near) hear(f frame) {
	switch f.event {
	case string(Reset):
		n.missed(-1)
	case string(Synced):
		n.mu.Lock()
		n.live.Store(n.epoch)
		n.mu.Unlock()
	case "change":
		var c notice
		if json.Unmarshal([]byte(f.data), &c) != nil {
			c = notice{} // it may be about anything
		}
		c.Name, _ = registry.KeyOfName(c.Name) // the cache holds values by their keys
		c.Prefix, _ = registry.KeyOfName(c.Prefix)
		n.mu.Lock()
		defer n.mu.Unlock()
		if c.Name == "" {
			n.noteWideLocked(c)
		} else {
			n.noteLocked(&c)
			n.notifyLocked(c.Name)
		}
	}
}

// missed begins a new epoch, because changes may have been missed. Values in use
// are fetched again. If node is not negative, that node now reports changes.
func (n *near) missed(node int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.live.Store(0)
	n.epoch++
	if node >= 0 {
		n.node = node
		return // this node's first event will be that everything may have changed
	}
	n.noteWideLocked(notice{})
}

// noteLocked applies a change of one name.
func (n *near) noteLocked(c *notice) {
	n.turn++
	if c.Mode != "" && n.isEchoLocked(c.Name) {
		c.Mode = "verify"
	}
	f := n.fetches[c.Name]
	if f != nil && f.sent != 0 {
		n.outdateLocked(f, c)
	}
	e, ok := n.values.GetEntryQuietly(c.Name)
	if !ok || c.Index != 0 && c.Index == e.Value.index {
		return
	}
	e.Value.outdate()
	if c.Mode == "hard" {
		n.values.Invalidate(c.Name)
	}
	// The registry reports an own write too, and an outage should still find the value.
	if e.Value.used.Load() || e.Value.own {
		n.renewLocked([]string{c.Name})
	}
}

// outdateLocked notes that the answer to a fetch may be older than a change. If
// the change has an index, the answer will tell. Otherwise later callers need
// another fetch, which begins now.
func (n *near) outdateLocked(f *fetch, c *notice) {
	f.hard = f.hard || c.Mode == "hard"
	if c.Index != 0 && !f.void {
		f.newest = c.Index
		return
	}
	f.void = true
	if n.fetches[f.name] == f {
		n.beginLocked(f.name, &n.misses)
	}
}

// noteWideLocked applies a change of many names. Fetches are marked at once, and
// the sweep marks the values.
func (n *near) noteWideLocked(c notice) {
	n.turn++
	c.turn = n.turn
	for name, f := range n.fetches {
		if f.sent != 0 && strings.HasPrefix(name, c.Prefix) {
			n.outdateLocked(f, &c)
		}
	}
	if n.wide = append(n.wide, c); len(n.wide) == 1 && !n.closed {
		n.wg.Go(n.sweep)
	}
}

// mostWide bounds the changes of one sweep, since each value is compared with
// each of them. If there are more, nothing is kept.
const mostWide = 1024

// sweep marks the values that wide changes cover, and renews those in use. All
// changes that come during one sweep are applied in the next, so many of them
// cost no more than a few.
func (n *near) sweep() {
	for n.ctx.Err() == nil {
		n.mu.Lock()
		wide, came := slices.Clone(n.wide), len(n.wide)
		n.mu.Unlock()
		if came > mostWide {
			wide = []notice{{Mode: "hard", turn: wide[came-1].turn}}
		}
		var renew []string
		for name, h := range n.values.All() {
			hard, covered := false, false
			for i := range wide {
				if wide[i].covers(name, h) {
					covered, hard = true, hard || wide[i].Mode == "hard"
				}
			}
			if !covered {
				continue
			}
			h.outdate()
			if hard {
				n.drop(name, h)
			}
			if h.used.Load() {
				renew = append(renew, name)
			}
		}
		n.mu.Lock()
		n.renewLocked(renew)
		n.notifyLocked("")
		n.wide = n.wide[came:]
		done := len(n.wide) == 0
		n.mu.Unlock()
		if done {
			return
		}
	}
}

// drop removes what is held of a name, unless it was replaced.
func (n *near) drop(name string, h *held) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if e, ok := n.values.GetEntryQuietly(name); ok && e.Value == h {
		n.values.Invalidate(name)
	}
}
