package server

import (
	"log/slog"
	"strings"
	"time"
)

// logAccess writes the line of a request that has been answered. A query may have a secret
// under any name, and a target that is no path may have a password, so both stay out.
// The host is logged where it tells entries apart, so that a replay can send it.
func (c *conn) logAccess(began time.Time) {
	path, _, asks := strings.Cut(c.request.target, "?")
	switch {
	case !strings.HasPrefix(path, "/"):
		path = ""
	case asks:
		path += "?…"
	}
	var host slog.Attr // slog leaves out an empty one
	if name := c.request.get("Host"); c.setup.PreserveHost && isPlainHost(name) {
		host = slog.String("host", strings.Clone(name))
	}
	sender, _ := c.guest.Sender()
	c.server.log.LogAttrs(c.server.base, slog.LevelInfo, "request",
		slog.String("mirror", c.server.name), slog.String("client", sender.String()), slog.String("token", c.guest.ClientToken()),
		slog.String("method", strings.Clone(c.request.method)), slog.String("path", strings.Clone(path)),
		slog.Int("status", c.status), slog.String("outcome", c.counted.Outcome.String()), slog.Int("bytes", c.sent),
		slog.Bool("whole", !c.broken), slog.Duration("took", time.Since(began)), host)
}
