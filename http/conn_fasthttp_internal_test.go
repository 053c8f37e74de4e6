package http

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Each test here names one thing that conn expects of fasthttp, and that fasthttp
// does not promise. If one fails after an upgrade, its comment says what has to change.

const shortRequest = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"

// A script is a client that sends its texts, each in a read of its own, and then
// nothing more. It notes the calls of fasthttp.
type script struct {
	ownClient
	texts    []string
	calls    []string
	writeErr error
	closed   chan struct{} // has an element for each Close
}

func newScript(texts ...string) *script { return &script{texts: texts, closed: make(chan struct{}, 8)} }

func (s *script) note(call string) { s.calls = append(s.calls, call) }

func (s *script) Read(b []byte) (int, error) {
	if s.request == "" { // the other reads only get the rest of a text
		s.note("read")
		if len(s.texts) > 0 {
			s.request, s.texts = s.texts[0], s.texts[1:]
		}
	}
	return s.ownClient.Read(b)
}

func (s *script) Write(b []byte) (int, error) {
	if s.note("write"); s.writeErr != nil {
		return 0, s.writeErr
	}
	return s.ownClient.Write(b)
}

func (s *script) SetReadDeadline(time.Time) error { s.note("deadline"); return nil }
func (s *script) Close() error                    { s.note("close"); s.closed <- struct{}{}; return nil }

// only returns the calls of some kinds, in their order.
func (s *script) only(kinds string) string {
	var calls []string
	for _, call := range s.calls {
		if strings.Contains(kinds, call) {
			calls = append(calls, call)
		}
	}
	return strings.Join(calls, " ")
}

func (s *script) expect(t *testing.T, kinds, want string) {
	t.Helper()
	if got := s.only(kinds); got != want {
		t.Errorf("fasthttp's calls:\n%s, want\n%s", got, want)
	}
}

func (s *script) awaitClose(t *testing.T) {
	t.Helper()
	testkit.Until(t, "fasthttp closes the connection", func() bool { return len(s.closed) > 0 })
	<-s.closed
}

// onBothEngines runs a test with fasthttp as the ports set it up, but without a handler.
// It does so without limits too, because fasthttp sets no deadline for a limit of 0.
func onBothEngines(t *testing.T, test func(t *testing.T, e *engine)) {
	p := hitPort(t, false)
	for name, e := range map[string]*engine{
		"usual": p.newEngine(Defaults().Limits, false), "sparing": p.newEngine(Defaults().Limits, true),
		"usual without limits": p.newEngine(Limits{}, false), "sparing without limits": p.newEngine(Limits{}, true),
	} {
		t.Run(name, func(t *testing.T) { test(t, e) })
	}
}

// conn.Read pauses fasthttp only while no byte of a request has come.
func TestFasthttpReadsWhileIdleOnlyAtTheStartOfARequest(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := newScript(shortRequest+shortRequest[:5], shortRequest[5:], shortRequest[:5], shortRequest[5:])
		e.Handler = func(*fasthttp.RequestCtx) { s.note("handle") }
		e.ConnState = func(_ net.Conn, state fasthttp.ConnState) { s.note(state.String()) }
		_ = e.ServeConn(s)
		_, got, _ := strings.Cut(s.only("idle active read handle"), "handle ")
		if want := "idle active read handle idle read active read handle idle read"; got != want {
			t.Errorf("fasthttp's calls after the first request:\n%s, want\n%s", got, want)
		}
	})
}

// conn.SetReadDeadline gives a new client the idle time for engine.opening deadlines.
func TestFasthttpSetsAKnownNumberOfDeadlinesBeforeItsFirstRead(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := newScript()
		_ = e.ServeConn(s)
		s.expect(t, "deadline read", strings.Repeat("deadline ", int(e.opening))+"read")
	})
}

// conn.prepare counts this one as well.
func TestFasthttpSetsOneMoreDeadlineBeforeAHandshake(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := newScript()
		_ = e.ServeConn(tls.Server(s, &tls.Config{}))
		s.expect(t, "deadline read", "deadline read"+strings.Repeat(" deadline", int(e.opening)))
	})
}

// conn.serve makes fasthttp return by an end of input, ignores its Close, and calls it again.
func TestFasthttpReturnsQuietlyAtTheEndOfInputAndMayServeAgain(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := newScript()
		e.Handler = func(*fasthttp.RequestCtx) {}
		for _, requests := range [][]string{{shortRequest}, nil, {shortRequest}} {
			if s.texts = requests; e.ServeConn(s) != nil {
				t.Error("the end of input is an error")
			}
		}
		s.expect(t, "write close", "write close close write close")
	})
}

// A writerTo is a body that can only be sent by WriteTo.
type writerTo struct {
	io.Reader // nil
	write     func(w io.Writer)
	s         *script
}

const bodySize = 3 * longBody

func (b writerTo) WriteTo(w io.Writer) (int64, error) { b.write(w); return bodySize, nil }
func (b writerTo) Close() error                       { b.s.note("done"); return nil }

// serveBodies answers two requests with bodies that claim bodySize bytes.
func serveBodies(t *testing.T, e *engine, write func(s *script, w io.Writer)) *script {
	t.Helper()
	s := newScript(shortRequest, shortRequest)
	e.Handler = func(ctx *fasthttp.RequestCtx) {
		ctx.SetBodyStream(writerTo{write: func(w io.Writer) { write(s, w) }, s: s}, bodySize)
	}
	if err := e.ServeConn(s); err != nil {
		t.Fatal(err)
	}
	return s
}

// tail.WriteTo flushes that writer to get the headers, and adds the body to the same write.
func TestFasthttpPassesWriteToItsBufioWriterWithTheHeadersUnsent(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := serveBodies(t, e, func(s *script, w io.Writer) {
			s.note("body")
			out, ok := w.(*bufio.Writer)
			if !ok || out.Flush() != nil || !strings.HasSuffix(string(s.answer), "\r\n\r\n") {
				t.Errorf("a %T, after which %q was sent; want a *bufio.Writer with the headers", w, s.answer)
			}
		})
		s.expect(t, "body write", "body write body write")
	})
}

// longReader.WriteTo and tail.WriteTo send the body past the writer. tail.Close then
// gives back its buffer.
func TestFasthttpBelievesTheCountOfWriteToAndThenClosesTheBody(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := serveBodies(t, e, func(s *script, _ io.Writer) { s.note("body") })
		s.expect(t, "body done close", "body done body done close")
	})
}

// With TLS, longReader.WriteTo gives up the writer's buffer while a client reads slowly.
func TestFasthttpGoesOnWithAWriterThatWriteToHasReplaced(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := serveBodies(t, e, func(s *script, w io.Writer) {
			out := w.(*bufio.Writer)
			_ = out.Flush()
			*out = *bufio.NewWriterSize(s, out.Size())
		})
		if n := strings.Count(string(s.answer), "HTTP/1.1 200"); n != 2 {
			t.Errorf("%d answers, want 2: %q", n, s.answer)
		}
	})
}

// hijacking returns a handler that hijacks the connection at the request for /last.
func hijacking(h fasthttp.HijackHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		if string(ctx.Path()) == "/last" {
			ctx.HijackSetNoResponse(true)
			ctx.Hijack(h)
		}
	}
}

const lastRequest = "GET /last HTTP/1.1\r\nHost: x\r\n\r\n"

// conn.detach takes that Close for the sign that the connection is free.
func TestFasthttpClosesAHijackedConnectionOnceAfterItsHandlerAndNotInServeConn(t *testing.T) {
	t.Parallel()
	onBothEngines(t, func(t *testing.T, e *engine) {
		s, returned := newScript(shortRequest+lastRequest), make(chan struct{})
		e.Handler = hijacking(func(c net.Conn) {
			<-returned
			_ = c.Close()
			s.note("hijack")
		})
		if err := e.ServeConn(s); err != nil {
			t.Error(err)
		}
		close(returned)
		s.awaitClose(t)
		s.expect(t, "write hijack close", "write hijack close")
	})
}

// conn.buffered saves the requests that a client has sent behind one that waits.
func TestFasthttpLetsAHijackerReadWhatItHasBuffered(t *testing.T) {
	t.Parallel()
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := newScript(lastRequest + shortRequest)
		var buffered []byte
		e.Handler = hijacking(func(c net.Conn) {
			if s.request != "" {
				t.Error("fasthttp has buffered nothing, so this test says nothing")
			}
			buffered, _ = io.ReadAll(c)
		})
		_ = e.ServeConn(s)
		if s.awaitClose(t); string(buffered) != shortRequest {
			t.Errorf("%q, want the next request", buffered)
		}
	})
}

// conn.detach and conn.hijack do the hijacker's work themselves if ServeConn returns an error.
func TestFasthttpReturnsAnErrorAndNeverHijacksIfAnEarlierAnswerFails(t *testing.T) {
	onBothEngines(t, func(t *testing.T, e *engine) {
		s := newScript(shortRequest + lastRequest)
		s.writeErr = io.ErrClosedPipe
		e.Handler = hijacking(func(net.Conn) { t.Error("the hijacker was called") })
		if e.ServeConn(s) == nil {
			t.Error("no error")
		}
		s.expect(t, "write close", "write close")
	})
}

// call.question makes of these a request that the node can read again.
func TestFasthttpKeepsTheRawHeadersWithTheirEmptyLine(t *testing.T) {
	const raw = "x-b:  1\r\nHost: x\r\nx-b: 2\r\n\r\n"
	onBothEngines(t, func(t *testing.T, e *engine) {
		got := ""
		e.Handler = func(ctx *fasthttp.RequestCtx) { got = string(ctx.Request.Header.RawHeaders()) }
		if _ = e.ServeConn(newScript("GET / HTTP/1.1\r\n" + raw + "GET")); got != raw {
			t.Errorf("%q, want %q", got, raw)
		}
	})
}
