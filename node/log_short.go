package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// longestValue is the greatest length of a value in the log, in bytes. So code
// that logs a name, a prefix or an error need not check whether a client made
// it very long.
const longestValue = 4 << 10

// A shortHandler shortens long values, and passes the record on.
type shortHandler struct{ slog.Handler }

func (h shortHandler) Handle(ctx context.Context, r slog.Record) error {
	short := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	r.Attrs(func(a slog.Attr) bool {
		short.AddAttrs(shortened(a))
		return true
	})
	return h.Handler.Handle(ctx, short)
}

func (h shortHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return shortHandler{h.Handler.WithAttrs(shortenedAll(attrs))}
}

func (h shortHandler) WithGroup(name string) slog.Handler {
	return shortHandler{h.Handler.WithGroup(name)}
}

func shortenedAll(attrs []slog.Attr) []slog.Attr {
	short := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		short[i] = shortened(a)
	}
	return short
}

func shortened(a slog.Attr) slog.Attr {
	value := a.Value.Resolve()
	text := ""
	switch value.Kind() {
	case slog.KindGroup:
		return slog.Attr{Key: a.Key, Value: slog.GroupValue(shortenedAll(value.Group())...)}
	case slog.KindString:
		text = value.String()
	case slog.KindAny:
		text = fmt.Sprint(value.Any())
	}
	if len(text) <= longestValue {
		return a
	}
	return slog.String(a.Key, fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(text[:longestValue], ""), len(text)))
}
