package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/node/config"
)

// A logHandler writes log records as text or JSON. A change of its level or
// format also applies to the loggers that were made from it before.
type logHandler struct {
	state      *logState
	text, json slog.Handler
}

type logState struct {
	level slog.LevelVar
	json  atomic.Bool
}

// newLogHandler returns a handler that writes to w. o must be valid.
func newLogHandler(w io.Writer, o config.LogOptions) *logHandler {
	state := &logState{}
	opts := &slog.HandlerOptions{Level: &state.level, ReplaceAttr: hideCredentials}
	h := &logHandler{state, slog.NewTextHandler(w, opts), slog.NewJSONHandler(w, opts)}
	h.apply(o)
	return h
}

// hideCredentials hides secrets in the message and in every attribute. The errors
// of an HTTP client contain the URL, for example.
func hideCredentials(_ []string, a slog.Attr) slog.Attr {
	var text string
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		text = fmt.Sprint(a.Value.Any())
	default:
		return a
	}
	if shown := outbound.Redact(text); shown != text {
		a.Value = slog.StringValue(shown)
	}
	return a
}

// apply changes level and format of all loggers made from h. o must be valid.
func (h *logHandler) apply(o config.LogOptions) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.Level)); err == nil {
		h.state.level.Set(level)
	}
	h.state.json.Store(o.Format == "json")
}

func (h *logHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= h.state.level.Level() }

func (h *logHandler) Handle(ctx context.Context, r slog.Record) error {
	if h.state.json.Load() {
		return h.json.Handle(ctx, r)
	}
	return h.text.Handle(ctx, r)
}

func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &logHandler{h.state, h.text.WithAttrs(attrs), h.json.WithAttrs(attrs)}
}

func (h *logHandler) WithGroup(name string) slog.Handler {
	return &logHandler{h.state, h.text.WithGroup(name), h.json.WithGroup(name)}
}
