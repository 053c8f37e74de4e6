package guest

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const (
	tailLines   = 1000 // that are kept of each plugin
	failureRate = 10   // lines a second, so that failures do not push out the lines that explain them
)

// A tail has the last lines of a plugin, whatever the level of the node's log. Readers
// take copies, so a slow one holds up nothing. The zero value is empty.
type tail struct {
	notices notices

	mu    sync.Mutex // protects the fields below
	ring  []registry.PluginLine
	added uint64
	// base is the number before that of the first line. It is a time, so that the numbers
	// go on rising when a restart makes a new tail.
	base uint64
}

func (t *tail) add(line registry.PluginLine) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.added == 0 {
		t.base = uint64(line.At.UnixMicro())
	}
	if len(t.ring) < tailLines {
		t.ring = append(t.ring, line)
	} else {
		t.ring[t.added%tailLines] = line
	}
	t.added++
}

// Log returns the lines that are kept and came after the one with this number. From the
// beginning, it has each notice at its latest time, and otherwise at its first.
func (s *Stats) Log(after uint64) registry.PluginLog {
	log, isAll := s.history().tail.since(after)
	if notices := s.Notices(); isAll && len(notices) > 0 {
		log.Lines = slices.DeleteFunc(log.Lines, func(l registry.PluginLine) bool { return l.Kind == registry.PluginNotice })
		log.Lines = append(log.Lines, notices...)
		slices.SortStableFunc(log.Lines, func(a, b registry.PluginLine) int { return a.At.Compare(b.At) })
	}
	return log
}

func (t *tail) since(after uint64) (log registry.PluginLog, isAll bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	log, from := registry.PluginLog{Lines: []registry.PluginLine{}, Last: t.base + t.added}, uint64(0)
	if isAll = after <= t.base || after > log.Last; !isAll { // otherwise the number is of another tail
		from = after - t.base
	}
	if oldest := t.added - uint64(len(t.ring)); from < oldest {
		log.Lost, from = oldest-from, oldest
	}
	for ; from < t.added; from++ {
		log.Lines = append(log.Lines, t.ring[from%tailLines])
	}
	return log, isAll
}

// Tell adds a line to those that [Stats.Log] returns.
func (p *Program) Tell(line registry.PluginLine) { p.Stats.history().tail.add(p.shown(line)) }

// shown sets the time and the module of a line, and makes its texts safe to show.
func (p *Program) shown(line registry.PluginLine) registry.PluginLine {
	line.At, line.SHA256 = time.Now().UTC(), p.Module.SHA256
	line.Service, line.Text, line.Outcome = p.safe(line.Service), p.safe(line.Text), p.safe(line.Outcome)
	return line
}

// safe returns the beginning of a text as a line without secrets. It looks beyond what it
// returns, so that it recognizes a secret that is cut.
func (p *Program) safe(text string) string {
	if text == "" {
		return ""
	}
	text = text[:min(len(text), maxLogLine+maxErrorText)]
	if p.secrets != nil {
		text = p.secrets.Redact(text)
	}
	text = Printable([]byte(outbound.Redact(text)))
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), maxLogLine)], ""))
}
