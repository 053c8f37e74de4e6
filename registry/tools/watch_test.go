package tools_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/tools"
)

// follow runs a watch of one server until the test ends, and returns its events.
func follow(t testing.TB, s *tools.Source, name string) <-chan registry.Event {
	t.Helper()
	events := make(chan registry.Event, 100)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Watch(ctx, registry.Revision{}, []string{name}, func(ev registry.Event) { events <- ev })
	}()
	t.Cleanup(func() { cancel(); <-done })
	return events
}

// awaitTools waits for an event with these tools.
func awaitTools(t testing.TB, events <-chan registry.Event, want string) {
	t.Helper()
	deadline := time.After(time.Minute)
	last := "nothing"
	for last != want {
		select {
		case ev := <-events:
			last = names(read(t, ev.Record))
		case <-deadline:
			t.Fatalf("the last event had %q, want %q", last, want)
		}
	}
}

func TestAnnouncedChangeBringsTheNewList(t *testing.T) {
	testkit.Costly(t)
	for way, handler := range transports {
		t.Run(way, func(t *testing.T) {
			weather := server(nil, "forecast")
			s := open(t, nil, tools.Server{Name: "weather", URL: serve(t, handler(weather))})
			events := follow(t, s, "weather")
			awaitTools(t, events, "forecast")
			addTool(weather, "radar")
			awaitTools(t, events, "forecast radar")
			weather.RemoveTools("forecast")
			awaitTools(t, events, "radar")
		})
	}
}

func TestAListIsDatedFromTheStartOfItsRequest(t *testing.T) {
	var listed testkit.Moment
	weather := server(nil, "forecast")
	weather.AddReceivingMiddleware(func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, req mcp.Request) (mcp.Result, error) {
			if method == "tools/list" {
				listed.Note()
			}
			return next(ctx, method, req)
		}
	})
	s := open(t, nil, tools.Server{Name: "weather", URL: serve(t, transports["streamable HTTP with sessions"](weather))})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	ctx, meter := registry.MeterAge(ctx)
	var date time.Time
	_ = s.Watch(ctx, registry.Revision{}, []string{"weather"}, func(ev registry.Event) {
		date = meter.Of(ev).Asked
		cancel()
	})
	if date.IsZero() || date.After(listed.Last()) {
		t.Errorf("the list is dated %v, and its request came at %v", date, listed.Last())
	}
}

func TestServerThatPingsGetsAnswers(t *testing.T) {
	weather := server(&mcp.ServerOptions{KeepAlive: 200 * time.Millisecond}, "forecast")
	answered := make(chan struct{}, 100)
	weather.AddSendingMiddleware(func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, req mcp.Request) (mcp.Result, error) {
			result, err := next(ctx, method, req)
			if method == "ping" && err == nil {
				answered <- struct{}{}
			}
			return result, err
		}
	})
	s := open(t, nil, tools.Server{Name: "weather", URL: serve(t, transports["streamable HTTP with sessions"](weather))})
	events := follow(t, s, "weather")
	awaitTools(t, events, "forecast")
	for range 2 {
		select {
		case <-answered:
		case <-time.After(testkit.Patience):
			t.Fatal("the server got no answer")
		}
	}
}

func TestServerThatLeavesAnAnswerHangingIsFollowedAnew(t *testing.T) {
	release := make(chan struct{})
	listens := make(chan struct{}, 100)
	good := answer(map[string]string{"tools/list": `{"tools":[{"name":"a"}]}`,
		"server/discover": `{"supportedVersions":["2026-07-28"],"capabilities":{"tools":{"listChanged":true}}}`})
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Header.Get("Mcp-Method") {
		case "subscriptions/listen":
			listens <- struct{}{}
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, "data: {\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"ping\"}\n\n")
			_ = http.NewResponseController(w).Flush()
			<-release
		case "": // the answer to the ping
			<-release
		default:
			good.ServeHTTP(w, r)
		}
	}))
	s := open(t, func(o *tools.Options) { o.Timeout = 200 * time.Millisecond }, tools.Server{Name: "w", URL: url})
	follow(t, s, "w")
	t.Cleanup(func() { close(release) })
	for range 2 {
		select {
		case <-listens:
		case <-time.After(testkit.Patience):
			t.Fatal("the watch hangs")
		}
	}
}

func TestAServerWithRoomForOneSessionIsFollowed(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"streamable HTTP with sessions", "SSE"} {
		weather := server(nil, "forecast")
		var sessions atomic.Int32
		weather.AddReceivingMiddleware(counting("initialize", &sessions))
		s := open(t, func(o *tools.Options) { o.Timeout = testkit.Patience }, tools.Server{Name: "weather", URL: serve(t, transports[way](weather))})
		events := follow(t, s, "weather")
		awaitTools(t, events, "forecast")
		addTool(weather, "radar")
		awaitTools(t, events, "forecast radar")
		if rec, err := lookup(t, s, "weather"); err != nil || names(read(t, rec)) != "forecast radar" || sessions.Load() != 1 {
			t.Errorf("%s: %v in %d sessions", way, err, sessions.Load())
		}
	}
}

// counting counts the requests with a method.
func counting(counted string, n *atomic.Int32) mcp.Middleware {
	return func(next mcp.MethodHandler) mcp.MethodHandler {
		return func(ctx context.Context, method string, req mcp.Request) (mcp.Result, error) {
			if method == counted {
				n.Add(1)
			}
			return next(ctx, method, req)
		}
	}
}

func TestALookupOutlivesTheSessionOfAWatch(t *testing.T) {
	var handler atomic.Value
	start := func(tool string) {
		weather := server(nil, tool)
		handler.Store(transports["streamable HTTP with sessions"](weather))
		t.Cleanup(func() {
			for session := range weather.Sessions() {
				_ = session.Close()
			}
		})
	}
	start("before")
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler.Load().(http.Handler).ServeHTTP(w, r) }))
	s := open(t, func(o *tools.Options) { o.Timeout = testkit.Patience }, tools.Server{Name: "weather", URL: url})
	awaitTools(t, follow(t, s, "weather"), "before")
	start("after")
	if rec, err := lookup(t, s, "weather"); err != nil || names(read(t, rec)) != "after" {
		t.Errorf("after the server has forgotten the session: %v", err)
	}
}

func TestAnnouncementsAreGathered(t *testing.T) {
	t.Parallel()
	var lists atomic.Int32
	announced := make(chan struct{})
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		tool := "before"
		switch r.Header.Get("Mcp-Method") {
		case "subscriptions/listen":
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, strings.Repeat("data: {\"method\":\"notifications/tools/list_changed\"}\n\n", 200), "data: {\"id\":1,\"method\":\"ping\"}\n\n")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			return
		case "": // the answer to the ping shows that all announcements were read
			close(announced)
			return
		case "tools/list":
			<-announced
			if lists.Add(1) > 1 {
				tool = "after"
			}
		}
		answer(map[string]string{"tools/list": `{"tools":[{"name":"` + tool + `"}]}`,
			"server/discover": `{"supportedVersions":["2026-07-28"],"capabilities":{"tools":{"listChanged":true}}}`}).ServeHTTP(w, r)
	}))
	s := open(t, func(o *tools.Options) { o.Timeout = testkit.Patience }, tools.Server{Name: "w", URL: url})
	events := follow(t, s, "w")
	awaitTools(t, events, "after")
	select {
	case <-events:
		t.Errorf("one burst of announcements has cost %d lists", lists.Load()-1)
	case <-time.After(time.Second): // twice the pause after a list
	}
}

func TestALookupAfterAnOutageEndsThePauseOfTheWatch(t *testing.T) {
	var now atomic.Pointer[http.Handler]
	var requests atomic.Int64
	become := func(h http.Handler) { now.Store(&h) }
	way := transports["streamable HTTP with sessions"]
	become(way(server(&mcp.ServerOptions{Capabilities: &mcp.ServerCapabilities{Tools: &mcp.ToolCapabilities{}}}, "forecast")))
	s := open(t, nil, tools.Server{Name: "weather", URL: serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		(*now.Load()).ServeHTTP(w, r)
		requests.Add(1)
	}))})
	events := follow(t, s, "weather") // it pauses for minutes, because the server announces nothing
	testkit.Until(t, "the watch's first request", func() bool { return requests.Load() > 0 })
	for _, down := range []bool{false, true} {
		if down {
			become(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
		}
		if _, err := lookup(t, s, "weather"); (err != nil) != down {
			t.Fatalf("down: %t, error: %v", down, err)
		}
	}
	become(way(server(nil, "radar")))
	if _, err := lookup(t, s, "weather"); err != nil {
		t.Fatal(err)
	}
	awaitTools(t, events, "radar")
}
