package guest

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	mostNotices  = 32          // that are kept of each plugin
	noticeRenews = time.Second // a notice that recurs takes a new time and example at most this often

	// levelNotice is the level of log with which the kit of scripts gives a notice. Other guests do not have it.
	levelNotice = 5
)

// notices say what the node leaves out, ignores or overrides in the output of calls that succeed. The same
// mistake is in each poll and for each service, so a notice is kept once, with its latest time, and apart
// from the lines that would push it out. The zero value is empty.
type notices struct {
	mu   sync.Mutex // protects the fields below
	seed maphash.Seed
	all  []notice // the latest is last
}

type notice struct {
	registry.PluginLine
	gist uint64
}

// Notice tells the plugin's author what the node does not use of the plugin's output. Texts are the same notice
// if they differ only in numbers and in what stands in double quotes, whatever their service. Notice
// reports whether this one is new.
func (p *Program) Notice(service, text string) (isNew bool) {
	t, now := &p.Stats.history().tail, time.Now()
	n := &t.notices
	n.mu.Lock()
	defer n.mu.Unlock()
	gist := n.gistLocked(text)
	at := slices.IndexFunc(n.all, func(old notice) bool { return old.gist == gist && old.SHA256 == p.Module.SHA256 })
	switch isNew = at < 0; {
	case !isNew && now.Sub(n.all[at].At) < noticeRenews:
		return false
	case !isNew:
		n.all = slices.Delete(n.all, at, at+1)
	case len(n.all) == mostNotices:
		if now.Sub(n.all[0].At) < noticeRenews { // texts that always differ must not flood the log
			return false
		}
		n.all = slices.Delete(n.all, 0, 1)
	}
	line := p.shown(registry.PluginLine{Kind: registry.PluginNotice, Service: service, Text: text})
	if n.all = append(n.all, notice{line, gist}); isNew {
		t.add(line) // for those who follow the log
	}
	return isNew
}

// gistLocked returns a hash of a text without its numbers and quotations.
func (n *notices) gistLocked(text string) uint64 {
	if n.seed == (maphash.Seed{}) {
		n.seed = maphash.MakeSeed()
	}
	gist, quoted := make([]byte, 0, 256), false
	for at := 0; at < min(len(text), maxLogLine); at++ {
		switch c := text[at]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			at++
		case !quoted && (c < '0' || c > '9'):
			gist = append(gist, c)
		}
	}
	return maphash.Bytes(n.seed, gist)
}

// Notices returns the plugin's notices, the latest last.
func (s *Stats) Notices() (lines []registry.PluginLine) {
	n := &s.history().tail.notices
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, kept := range n.all {
		lines = append(lines, kept.PluginLine)
	}
	return lines
}
