package adapter_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// A streamed is a watch of the wired guest in a bubble, whose server is the test.
type streamed struct {
	server net.Conn
	began  time.Time

	mu     sync.Mutex
	events []string // each with the time as of which it confirms
	err    error
	ended  time.Duration
}

func streaming(t *testing.T, test func(*testing.T, *streamed)) {
	synctest.Test(t, func(t *testing.T) {
		o := wiredOptions("tcp://127.0.0.1:1")
		o.Config = map[string]any{"url": o.Allow[0]}
		a := openEcho(t, o, plugins.HostOptions{})
		ours, theirs := net.Pipe()
		adapter.ConnectTo(a, func(string) net.Conn { return theirs })
		s := &streamed{server: ours, began: time.Now()}
		ctx, cancel := context.WithCancel(t.Context())
		ctx, meter := registry.MeterAge(ctx)
		var running sync.WaitGroup
		running.Go(func() {
			err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.events = append(s.events, fmt.Sprint(told(e), " @", meter.Of(e).Asked.Sub(s.began)))
			})
			s.mu.Lock()
			defer s.mu.Unlock()
			s.err, s.ended = err, time.Since(s.began)
		})
		defer running.Wait()
		defer cancel()
		test(t, s)
	})
}

// says sends commands after a pause, and returns the events that they cause.
func (s *streamed) says(pause time.Duration, commands ...string) []string {
	time.Sleep(pause)
	if len(commands) > 0 {
		_, _ = io.WriteString(s.server, strings.Join(commands, "\n")+"\n")
	}
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	events := s.events
	s.events = nil
	return events
}

func (s *streamed) endedAt(t *testing.T, at time.Duration, why string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if up, ok := errors.AsType[*registry.UpstreamError](s.err); !ok || up.Harmless || !strings.Contains(s.err.Error(), why) || s.ended != at {
		t.Errorf("it ended at %s with %v; want %s and %q", s.ended, s.err, at, why)
	}
}

func TestAStreamPassesEachCommitOnAtOnce(t *testing.T) {
	streaming(t, func(t *testing.T, s *streamed) {
		for _, step := range []struct{ says, events string }{
			{"U web|C 0", ""}, // a part of the whole state is held back
			{"U db|C 1", "upsert web @1s|upsert db @1s|synced @1s"},
			{"D db", ""},
			{"U cart|C 0", "delete db true @3s|upsert cart @3s|alive @3s"},
			{"C 0|C 0", "alive @5s"}, // the second commit follows no word of the registry
			{"A|U web|C 0", ""},
			{"C 1", "delete cart false @6s|upsert web @6s|synced @6s"},
			{"C 1", "alive @8s"},
		} {
			if got := strings.Join(s.says(time.Second, strings.Split(step.says, "|")...), "|"); got != step.events {
				t.Errorf("%s: %q, want %q", step.says, got, step.events)
			}
		}
		s.server.Close()
		s.says(0)
		s.endedAt(t, 8*time.Second, "ec_watch: UNAVAILABLE")
	})
}

func TestAStreamThatNeverCommitsEnds(t *testing.T) {
	streaming(t, func(t *testing.T, s *streamed) {
		s.says(time.Second, "C 1")
		s.says(time.Minute, "U web") // a server that sends little is no commit
		if events := s.says(time.Minute); len(events) > 0 {
			t.Error(events)
		}
		s.endedAt(t, 91*time.Second, "it has made no commit")
	})
}

func TestAStreamThatIsNeverCompleteEnds(t *testing.T) {
	streaming(t, func(t *testing.T, s *streamed) {
		s.says(time.Minute, "U web", "C 0")
		if events := s.says(time.Minute); len(events) > 0 {
			t.Error(events)
		}
		s.endedAt(t, 90*time.Second, "Complete, or commit(1), expected")
	})
}

func TestCommitsInALoopConfirmNothingAndEnd(t *testing.T) {
	streaming(t, func(t *testing.T, s *streamed) {
		s.says(time.Second, "C 1", "L")
		if events := s.says(2 * time.Minute); len(events) > 0 {
			t.Error(events)
		}
		s.endedAt(t, 91*time.Second, "heard nothing from the registry")
	})
}

func TestEventsInALoopAreSlowedDown(t *testing.T) {
	streaming(t, func(t *testing.T, s *streamed) {
		s.says(time.Second, "C 1", "L web")
		events := s.says(time.Second)
		if len(events) < 2*1000 || len(events) > 2*1250 || events[len(events)-1] != "alive @1s" {
			t.Errorf("%d events in a second, the last of which are %q", len(events), events[max(0, len(events)-2):])
		}
	})
}

// first returns the first events of a watch.
func first(t *testing.T, o adapter.Options, n int, then func(got int)) (events []string) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := openEcho(t, o, plugins.HostOptions{}).Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
		if events = append(events, told(e)); len(events) == n {
			cancel()
		}
		then(len(events))
	})
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	return events
}

func TestAStreamOfHTTP(t *testing.T) {
	next := make(chan struct{})
	url := serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "U web\nC 1\n")
		w.(http.Flusher).Flush()
		select {
		case <-next:
		case <-r.Context().Done():
		}
		_, _ = io.WriteString(w, "D web\nC 0\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	o := wiredOptions(url)
	o.Manifest, o.Config = manifest(t, `http: ["*"]`), map[string]any{"url": "GET " + url}
	events := first(t, o, 4, func(got int) {
		if got == 2 {
			close(next)
		}
	})
	if want := []string{"upsert web", "synced", "delete web true", "alive"}; !slices.Equal(events, want) {
		t.Errorf("%q, want %q", events, want)
	}
}

func TestAnAdapterThatDeclinesTheStreamPolls(t *testing.T) {
	if events := first(t, wiredOptions("tcp://127.0.0.1:1"), 2, func(int) {}); !slices.Equal(events, []string{"upsert polled", "synced"}) {
		t.Error(events)
	}
}

func TestAGuestSaysThatARemovalIsDeliberate(t *testing.T) {
	streaming(t, func(t *testing.T, s *streamed) {
		for _, step := range []struct{ says, events string }{
			{"M|C 0|C 1", "synced on purpose @1s"},
			{"U web|C 0", "upsert web @2s|alive @2s"},
			{"U web|M|C 0", "upsert web on purpose @3s|alive @3s"},
			{"M|A|C 1", "delete web true @4s|synced on purpose @4s"},
		} {
			if got := strings.Join(s.says(time.Second, strings.Split(step.says, "|")...), "|"); got != step.events {
				t.Errorf("%s: %q, want %q", step.says, got, step.events)
			}
		}
	})
	a := openEcho(t, wiredOptions("tcp://127.0.0.1:1"), plugins.HostOptions{})
	for commands, want := range map[string]bool{"M\n": true, "M\nf 1\n": true, "f 0\n": false, "f 1\n": false} {
		rec, err := a.Lookup(t.Context(), "web", &registry.Record{Revision: registry.Revision{Token: commands}})
		if got := errors.Is(err, registry.ErrDeleted) || err == nil && rec.Deliberate; got != want {
			t.Errorf("%q: %+v, %v", commands, rec, err)
		}
	}
}
