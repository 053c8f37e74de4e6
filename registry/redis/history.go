package redis

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/redis/rueidis"
)

// believedAfter is how long a new history must be known before a key counts as
// gone that an earlier history had. Until then, somebody may still be restoring
// the data.
const believedAfter = 30 * time.Second

// A history is what the source knows of one data set.
type history struct {
	since time.Time // when the source first saw it
	// run names the process of the master that writes it; "": not known. A master
	// renames its history when it gets its first replica, and keeps its data.
	run        string
	identified bool      // the server was asked for run
	contact    time.Time // a cut-off replica's last contact with its master; zero: it is not cut off
}

// histories are those that the source has seen, by name.
type histories struct {
	mu      sync.Mutex // protects the fields below
	known   map[string]history
	master  server    // the last one that has answered
	demoted time.Time // when it first answered a lookup as a replica; zero: it has not
}

// mostHistories bounds the memory. A cluster has one for each of its masters.
const mostHistories = 10_000

// note notes what a server has said, and returns what is known of its history.
func (h *histories) note(s server) history {
	if s.history == "" {
		return history{identified: true}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	said, known := h.known[s.history]
	if !known {
		if h.known == nil || len(h.known) >= mostHistories {
			h.known = map[string]history{}
		}
		said.since = time.Now()
	}
	// The process of a replica may load other data, so its name proves nothing.
	said.identified = said.identified || s.replica || s.identified
	if s.run != "" && !s.replica {
		said.run = s.run
	}
	switch {
	case s.cutOff == 0:
		said.contact = time.Time{}
	case said.contact.IsZero() && !s.unsynced:
		said.contact = time.Now().Add(-s.cutOff)
	}
	h.known[s.history] = said
	return said
}

// superseded reports whether a server is a replica of another master than the last one that
// has answered. An address that always leads to replicas, or to any server of a group, is left alone.
func (h *histories) superseded(s server) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !s.replica && !s.asked.Before(h.master.asked) {
		h.master, h.demoted = s, time.Time{}
	}
	return h.master.history != "" && h.master.history != s.history
}

// demotion returns the times between which the last master was demoted, if a server still has its
// data. A replica that has started from an older file has the same history, but a lower offset.
func (h *histories) demotion(s server) (after, before time.Time, known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	known = s.history != "" && s.history == h.master.history && s.offset >= h.master.offset
	if known && h.demoted.IsZero() {
		h.demoted = s.asked
	}
	return h.master.asked, h.demoted, known
}

// identify notes a server that has answered for a key. If its history is new, it
// asks for the name of its process, which costs too much for every lookup.
func (h *histories) identify(ctx context.Context, c rueidis.Client, key string, s server) history {
	if said := h.note(s); said.identified {
		return said
	}
	b := c.B()
	// In a cluster, the key leads the commands to its server.
	results := c.DoMulti(ctx, b.Info().Section("server").Build(), b.Info().Section("replication").Build(), b.Type().Key(key).Build())
	process, _ := results[0].ToString() // without an answer, the history alone must do
	replication, _ := results[1].ToString()
	if now := parseServer(process + replication); now.history == s.history {
		s.run, s.identified = now.run, true
	}
	return h.note(s)
}

// age returns how old the data of a server are. When a silent link times out, a
// replica counts from zero again, so the first observation counts too.
func (said history) age(s server) time.Duration {
	if s.cutOff == 0 || said.contact.IsZero() {
		return s.cutOff
	}
	return max(s.cutOff, time.Since(said.contact))
}

// token returns the revision token of a value with this hash.
func (said history) token(s server, hash string) string {
	return s.history + "-" + hash + "-" + said.run
}

// lost returns how long somebody must still wait before a missing key counts as
// gone whose record had a token, or 0 if it is gone. If the server still has the
// data set of then, or says nothing of histories, somebody has deleted the key.
func (h *histories) lost(s server, token string) time.Duration {
	said := h.note(s)
	had, rest, _ := strings.Cut(token[strings.LastIndexByte(token, ' ')+1:], "-") // the engine marks records with data errors
	_, run, _ := strings.Cut(rest, "-")
	if s.history == "" || had == "" || had == s.history || had == s.earlier {
		return 0
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if run != "" && (run == said.run || run == h.known[s.earlier].run) {
		return 0
	}
	return max(believedAfter-time.Since(said.since), 0)
}
