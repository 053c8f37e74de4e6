package node

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestLogLinesAreShortWhateverIsInThem(t *testing.T) {
	long := strings.Repeat("ä", 450_000)
	for name, log := range map[string]func(*slog.Logger){
		"text":  func(l *slog.Logger) { l.Info("invalidated", "selectors", long) },
		"error": func(l *slog.Logger) { l.Info("invalidated", "err", errors.New(long)) },
		"list":  func(l *slog.Logger) { l.Info("invalidated", "names", []string{"web", long}) },
		"group": func(l *slog.Logger) { l.Info("invalidated", slog.Group("of", "name", long)) },
		"with":  func(l *slog.Logger) { l.With("name", long).Info("invalidated") },
	} {
		var b testkit.Buffer
		l := slog.New(shortHandler{newLogHandler(&b, config.LogOptions{Level: "info", Format: "text"})})
		log(l)
		if got := b.String(); len(got) > longestValue+200 || !strings.Contains(got, "bytes)") || strings.ContainsRune(got, '\uFFFD') {
			t.Errorf("%s: a line of %d bytes: %.100s", name, len(got), got)
		}
		b = testkit.Buffer{}
		l.Info("invalidated", "selectors", "service web", "durable", true, "err", errors.New("slow"))
		if got := b.String(); !strings.Contains(got, `selectors="service web" durable=true err=slow`) {
			t.Errorf("a short line is changed: %s", got)
		}
	}
}
