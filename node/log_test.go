package node

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestLoggersFollowLevelAndFormat(t *testing.T) {
	out := &testkit.Buffer{}
	h := newLogHandler(out, config.LogOptions{Level: "warn", Format: "text"})
	log := slog.New(h).With("node", "edge-1").WithGroup("g")
	log.Info("hidden")
	log.Warn("text", "a", 1)
	h.apply(config.LogOptions{Level: "debug", Format: "json"})
	log.Debug("json", "a", 2)
	got := out.String()
	for _, want := range []string{`msg=text node=edge-1 g.a=1`, `"msg":"json","node":"edge-1","g":{"a":2}`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing in\n%s", want, got)
		}
	}
	if strings.Contains(got, "hidden") {
		t.Errorf("an info record was written at level warn:\n%s", got)
	}
}

func TestLogsHideTheCredentialsOfURLs(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		out := &testkit.Buffer{}
		log := slog.New(newLogHandler(out, config.LogOptions{Level: "info", Format: format})).With("with", "http://s3cret@a")
		log.WithGroup("g").Info("asked http://s3cret@b", "err", errors.New(`Get "http://c/?key=s3cret": EOF`), "list", []string{"http://u:s3cret@d"}, "n", 1)
		if got := out.String(); strings.Contains(got, "s3cret") || strings.Count(got, "***") != 4 {
			t.Errorf("as %s: %s", format, got)
		}
	}
}
