package watch_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// A watched is a tracker with the events that it has emitted.
type watched struct {
	*watch.Tracker
	t      *testing.T
	events []string
}

func newWatched(t *testing.T, names ...string) *watched {
	w := &watched{t: t}
	w.Tracker = watch.New(names, func(e registry.Event) {
		text := map[registry.EventKind]string{
			registry.EventUpsert: "+", registry.EventDelete: "-", registry.EventUnreadable: "?",
			registry.EventSynced: "synced", registry.EventAlive: "alive",
		}[e.Kind] + e.Name
		if e.Deliberate {
			text += "!"
		}
		w.events = append(w.events, text)
	})
	return w
}

func (w *watched) put(name, token string) {
	w.Put(name, &registry.Record{Revision: registry.Revision{Token: token}})
}

// end ends a round, and checks its events.
func (w *watched) end(want string) {
	w.t.Helper()
	w.End(w.t.Context())
	if got := strings.Join(w.events, " "); got != want {
		w.t.Errorf("got %q, want %q", got, want)
	}
	w.events = nil
}

func TestTheStateComesFirstAndThenOnlyChanges(t *testing.T) {
	w := newWatched(t)
	w.put("a", "1")
	w.put("b", "1")
	w.end("+a +b synced")
	w.put("a", "1")
	w.end("alive")
	w.put("a", "2")
	w.Delete("b", true)
	w.end("+a -b! alive")
	w.Delete("b", true)
	w.end("alive")
	w.put("b", "1")
	w.end("+b alive")
}

func TestNamesThatAreNotWantedAreLeftOut(t *testing.T) {
	w := newWatched(t, "a")
	w.put("a", "1")
	w.put("b", "1")
	w.Unreadable("c", errors.New("garbled"))
	w.end("+a synced")
	w.put("b", "2")
	w.Delete("b", true)
	w.end("alive")
}

func TestARecordWithoutARevisionAlwaysCountsAsChanged(t *testing.T) {
	w := newWatched(t)
	w.put("a", "")
	w.put("a", "")
	w.end("+a +a synced")
}

func TestASweepDeletesWhatWasNotReported(t *testing.T) {
	w := newWatched(t)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		w.put(name, "1")
	}
	w.Sweep(false)
	w.end("+a +b +c +d +e synced")
	w.put("a", "1")
	if w.Needs("b", registry.Revision{Token: "1"}) {
		t.Error("an unchanged record is needed")
	}
	w.Unreadable("c", errors.New("garbled"))
	w.Sweep(false)
	w.end("?c -d -e alive")
	w.put("c", "1") // the same as before it was unreadable
	w.Sweep(true)
	w.end("+c -a! -b! alive")
}

func TestAnErrorOfAllNamesEndsEvenInARoundWithChanges(t *testing.T) {
	w := newWatched(t)
	w.end("synced")
	w.Fail(errors.New("a file is garbled"))
	w.put("a", "1")
	w.end("? +a alive")
}

func TestARoundThatWasCutShortIsNotSynced(t *testing.T) {
	w := newWatched(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if w.End(ctx); w.Synced() || len(w.events) > 0 {
		t.Errorf("synced: %t, events: %q", w.Synced(), w.events)
	}
}

func TestAfterAResetTheWholeStateComesAgain(t *testing.T) {
	w := newWatched(t)
	w.put("a", "1")
	w.put("b", "1")
	w.end("+a +b synced")
	w.Reset()
	w.put("a", "1")
	w.Delete("b", false)
	w.end("+a -b synced")
}

func TestOnlyTheRegistrysWordDeletesAName(t *testing.T) {
	w := newWatched(t)
	w.put("web", "1")
	w.end("+web synced")
	outage := &registry.UpstreamError{Err: registry.ErrNotFound} // such as that of the list
	if err := w.Report("web", nil, outage, true); err != outage {
		t.Errorf("got %v, want the outage", err)
	}
	if err := errors.Join(w.Report("web", nil, &registry.UpstreamError{NameOnly: true}, true), w.Report("web", nil, registry.ErrNotFound, true)); err != nil {
		t.Error(err)
	}
	w.end("?web -web! alive")
}

func TestEvidenceEndsWithItsRound(t *testing.T) {
	ctx, meter := registry.MeterAge(t.Context())
	w := newWatched(t)
	registry.Attest(ctx, registry.Evidence{Stale: true})
	if w.End(ctx); meter.Read().Stale {
		t.Error("the next round begins stale")
	}
}
