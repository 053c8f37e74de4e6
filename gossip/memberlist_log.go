package gossip

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
)

// A memberlistLog passes on what memberlist logs. Only the first warning of each kind
// stays a warning, and the others are logged for debugging. So non-members cannot
// fill the log.
type memberlistLog struct {
	log     *slog.Logger
	refused *atomic.Uint64
	dropped *atomic.Uint64

	mu   sync.Mutex // protects told
	told map[string]bool
}

var memberlistLevels = map[string]slog.Level{
	"[DEBUG]": slog.LevelDebug, "[INFO]": slog.LevelDebug, "[WARN]": slog.LevelWarn, "[ERR]": slog.LevelWarn, "[ERROR]": slog.LevelWarn,
}

const mostTold = 256

// Write logs one line.
func (l *memberlistLog) Write(line []byte) (int, error) {
	word, text, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
	level, ok := memberlistLevels[word]
	if !ok {
		level, text = slog.LevelWarn, word+" "+text
	}
	text = strings.TrimPrefix(text, "memberlist: ")
	if strings.HasSuffix(text, errNoMember.Error()) {
		level = slog.LevelDebug // gossip often tells of a new member before the streams do
	}
	if level == slog.LevelWarn {
		l.count(text)
		if l.again(text) {
			level = slog.LevelDebug
		}
	}
	l.log.Log(context.Background(), level, "gossip: "+text)
	return len(line), nil
}

// These are the beginnings of warnings that are counted.
const (
	queueFull   = "handler queue full"
	badChecksum = "Got invalid checksum"
)

// harmless has the beginnings of warnings about peers that did nothing wrong.
var harmless = []string{"Got ping for unexpected node", "Failed to send", "Failed to forward", "Failed to push", "Failed push"}

// count counts messages that memberlist has refused or dropped. Memberlist
// reports them only in its log.
func (l *memberlistLog) count(text string) {
	if strings.HasPrefix(text, queueFull) {
		l.dropped.Add(1)
		return
	}
	for _, begin := range harmless {
		if strings.HasPrefix(text, begin) {
			return
		}
	}
	if strings.Contains(text, "from=") || strings.HasPrefix(text, badChecksum) {
		l.refused.Add(1)
	}
}

// again reports whether a warning of the same kind was logged before.
func (l *memberlistLog) again(text string) bool {
	kind := text
	if i := strings.IndexAny(text, ":'\"(0123456789"); i > 0 {
		kind = strings.TrimRight(text[:i], "abcdef") // a node's name is hexadecimal
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.told[kind] || len(l.told) == mostTold {
		return true
	}
	if l.told == nil {
		l.told = map[string]bool{}
	}
	l.told[kind] = true
	return false
}
