//go:build unix

package outbound_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
)

// halfAnswered returns an origin that sends the second half of a body once rest is closed, and that body.
func halfAnswered(ctx context.Context, start func(func(net.Conn)) *scripted, rest chan bool) (*scripted, io.ReadCloser) {
	s := start(func(c net.Conn) {
		io.WriteString(c, ok+"Content-Length: 8\r\n\r\nhalf")
		<-rest
		io.WriteString(c, "rest")
	})
	reply, err := s.via.Relay(ctx, &outbound.Read{Method: http.MethodGet, Target: "/script", Host: s.url.Host})
	if err != nil {
		s.t.Fatal(err)
	}
	return s, reply.Body()
}

func TestABodyGoesOnAfterAFillThatHasTimedOut(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		rest := make(chan bool)
		_, body := halfAnswered(t.Context(), start, rest)
		defer body.Close()
		got := make([]byte, 8)
		n := body.(outbound.Filler).Fill(got, time.Millisecond)
		close(rest)
		if more, err := io.ReadAll(body); string(got[:n])+string(more) != "halfrest" || err != nil {
			t.Errorf("got %q, and then %q and %v", got[:n], more, err)
		}
	})
}

func TestAnAbortEndsAFill(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		ctx, rest := outbound.NewAbortable(t.Context()), make(chan bool)
		defer close(rest)
		_, body := halfAnswered(ctx, start, rest)
		go ctx.Abort()
		body.(outbound.Filler).Fill(make([]byte, 8), time.Hour)
		if _, err := body.Read(make([]byte, 8)); !errors.Is(err, context.Canceled) {
			t.Errorf("the body goes on with %v", err)
		}
	})
}

func TestAnAbortAfterTheEndOfABodyLeavesItsConnection(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		ctx, rest := outbound.NewAbortable(t.Context()), make(chan bool)
		s, body := halfAnswered(ctx, start, rest)
		close(rest)
		body.(outbound.Filler).Fill(make([]byte, 8), testkit.Patience)
		ctx.Abort()
		_, err := s.via.Relay(t.Context(), &outbound.Read{Method: http.MethodGet, Target: "/next", Host: s.url.Host})
		if err != nil || s.dials.Load() != 1 {
			t.Errorf("the next request has got %v, after %d dials", err, s.dials.Load())
		}
	})
}
