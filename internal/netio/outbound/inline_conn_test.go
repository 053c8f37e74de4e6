//go:build unix

package outbound_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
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

const someChunks, theirBytes = "3;a=b\r\nabc\r\nb\r\n\r\n0\r\n\r\ndefg\r\n0\r\nA: b\r\n\r\n", "abc\r\n0\r\n\r\ndefg"

// chunksOf returns what Chunks makes of the scripted response after a peek, and the body.
func (s *scripted) chunksOf(most int64, timeout time.Duration) (document []byte, whole bool, body io.ReadCloser) {
	reply, err := s.via.Relay(s.t.Context(), &outbound.Read{Method: http.MethodGet, Target: "/script", Host: s.url.Host})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { reply.Body().Close() })
	if start, ok := reply.Body().(outbound.Filler).PeekChunks(2, timeout); ok && len(start) > 2 {
		s.t.Errorf("a peek has got %q", start)
	}
	document, whole = reply.Body().(outbound.Filler).Chunks(most, timeout)
	return document, whole, reply.Body()
}

func TestChunksGoOnAfterAPauseAtAnyPosition(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		parts := make(chan string, 1)
		s := start(func(c net.Conn) {
			io.WriteString(c, chunked+<-parts)
			io.WriteString(c, <-parts)
		})
		for at := range len(someChunks) {
			parts <- someChunks[:at]
			_, whole, body := s.chunksOf(100, time.Millisecond)
			parts <- someChunks[at:]
			if got, err := io.ReadAll(body); whole || string(got) != theirBytes || err != nil {
				t.Errorf("a pause after %q: whole is %t, and then come %q and %v", someChunks[:at], whole, got, err)
			}
		}
		if s.dials.Load() != 1 {
			t.Errorf("%d dials", s.dials.Load())
		}
	})
}

func TestChunksThatAreCutAtAnyPositionAreNotWhole(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		sent := make(chan string, 1)
		s := start(func(c net.Conn) { saysLast(chunked + <-sent)(c) })
		for at := range len(someChunks) {
			sent <- someChunks[:at]
			_, whole, body := s.chunksOf(100, testkit.Patience)
			got, err := io.ReadAll(body)
			lacks := at > strings.Index(someChunks, "g") && string(got) != theirBytes
			if whole || err == nil || lacks || !strings.HasPrefix(theirBytes, string(got)) {
				t.Errorf("a cut after %q: whole is %t, and then come %q and %v", someChunks[:at], whole, got, err)
			}
		}
	})
}

func TestOnlyShortChunksBecomeADocument(t *testing.T) {
	const fits = outbound.MostAhead - len("ffff\r\n\r\n0\r\n\r\n")
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		sent := make(chan string, 1)
		s := start(func(c net.Conn) { io.WriteString(c, chunked+<-sent) })
		check := func(length, most int, want bool) {
			page, chunks := strings.Repeat("0123456789", length/10+1)[:length], "0\r\n\r\n"
			if length > 0 {
				chunks = fmt.Sprintf("%x\r\n%s\r\n%s", length, page, chunks)
			}
			sent <- chunks
			document, whole, body := s.chunksOf(int64(most), testkit.Patience)
			rest, err := io.ReadAll(body)
			if whole != want || string(document)+string(rest) != page || whole && cap(document) != length || err != nil {
				t.Errorf("%d bytes of at most %d: whole is %t with room for %d, and then come %d and %v", length, most, whole, cap(document), len(rest), err)
			}
		}
		check(0, 5, true)
		check(5, 5, true)
		check(6, 5, false)
		check(fits, 2*fits, true)
		check(fits+1, 2*fits, false)
		check(3*fits, 4*fits, false)
		for length := 4080; length < 4100; length++ { // the last chunk crosses the end of the connection's buffer
			check(length, fits, true)
		}
		if s.dials.Load() != 1 {
			t.Errorf("%d dials", s.dials.Load())
		}
	})
}

func TestBytesAfterTheLastChunkAreNoResponse(t *testing.T) {
	withEachScheme(t, func(t *testing.T, start func(func(net.Conn)) *scripted) {
		page := strings.Repeat("a", 4096-len("fff\r\n\r\n0\r\n\r\n")) // so that they are only ahead, and not in the buffer
		s := start(says(fmt.Sprintf("%s%x\r\n%s\r\n0\r\n\r\n%s", chunked, len(page), page, whole("stray"))))
		if got, whole, _ := s.chunksOf(1<<20, testkit.Patience); !whole || string(got) != page {
			t.Errorf("whole is %t, with %d bytes", whole, len(got))
		}
		s.expect(http.MethodGet, "/next", "200 /next")
	})
}
