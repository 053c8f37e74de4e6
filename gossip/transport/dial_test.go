package transport_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestDialOfNonMembers(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	secure.StartTLS()
	defer secure.Close()
	silent := listen(t)
	n := start(t, transport.Options{})
	for name, address := range map[string]string{
		"plain HTTP": plain.Listener.Addr().String(),
		"HTTPS":      secure.Listener.Addr().String(),
		"silent":     silent.Addr().String(),
	} {
		if err := dial(t, n, address); !errors.Is(err, transport.ErrNotAPeer) {
			t.Errorf("%s: %v, want %v", name, err, transport.ErrNotAPeer)
		}
	}
	if err := dial(t, n, testkit.Address(t)); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dead port: %v, want %v", err, syscall.ECONNREFUSED)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := n.Dial(ctx, silent.Addr().String()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with a deadline: %v, want %v", err, context.DeadlineExceeded)
	}
}
