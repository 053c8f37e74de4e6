package adapter_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// pacing returns a context that notes how long each request would wait for its turn.
func pacing(t *testing.T) (context.Context, *[]string) {
	var waits []string
	return registry.Pacing(t.Context(), func(_ context.Context, patience time.Duration) {
		switch {
		case patience <= 0:
			waits = append(waits, "not")
		case patience <= 30*time.Second:
			waits = append(waits, "a while")
		default:
			waits = append(waits, "for its turn")
		}
	}), &waits
}

func TestFurtherRequestsOfLookupsAndListsCountButDoNotWait(t *testing.T) {
	s := newEchoServer(t)
	defer s.stop()
	for _, name := range []string{"a", "b", "c"} { // two pages
		s.put(name)
	}
	a := openEcho(t, echoOptions(s.url()), plugins.HostOptions{})
	ctx, waits := pacing(t)
	if _, err := a.Lookup(ctx, "x-many:3", nil); err != nil || !slices.Equal(*waits, []string{"not", "not"}) {
		t.Errorf("a lookup with three requests: %q, %v", *waits, err)
	}
	ctx, waits = pacing(t)
	if _, err := a.List(ctx); err != nil || !slices.Equal(*waits, []string{"not"}) {
		t.Errorf("a list of two pages: %q, %v", *waits, err)
	}
}

func TestEachRequestOfAWatchWaitsForItsTurn(t *testing.T) {
	s := &pollScript{answers: []string{"X many:1\nI web\nC 1\n"}} // the second poll fails
	a := openEcho(t, echoOptions(serve(t, s.ServeHTTP)), plugins.HostOptions{})
	ctx, waits := pacing(t)
	err := a.Watch(ctx, registry.Revision{}, nil, func(registry.Event) {})
	want := []string{"for its turn", "a while", "for its turn", "for its turn"}
	if !slices.Equal(*waits, want) || len(s.cursors)+len(s.lookups) != len(want) {
		t.Errorf("%q for polls %q and lookups %q, then %v; want %q", *waits, s.cursors, s.lookups, err, want)
	}
}
