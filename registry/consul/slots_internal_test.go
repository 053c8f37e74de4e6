package consul

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

func TestNamesInUseGoFirstButLeaveOthersATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const waiting = "..UULUL"
		s, served := newSlots(1, 0), make(chan rune)
		for _, kind := range waiting {
			go func() {
				ctx := watch.WithUse(context.Background(), func() bool { return kind == 'U' })
				if kind == 'L' {
					ctx = registry.ReadThrough(ctx)
				}
				if s.acquire(ctx) == nil {
					served <- kind
				}
			}()
			synctest.Wait()
		}
		order := ""
		for range waiting {
			s.release()
			order += string(<-served)
		}
		if order != "UUL.UL." {
			t.Errorf("the order is %s", order)
		}
	})
}

func TestTakingTurnsIsTold(t *testing.T) {
	for address, want := range map[string]string{"http://127.0.0.1:1": "use an https address", "https://127.0.0.1:1": "raise blocking"} {
		s, err := New(Options{Name: "consul", Address: registry.Strings{address}, Blocking: 100})
		if err != nil {
			t.Fatal(err)
		}
		if s.want(maxWatches); s.Crowded() != nil {
			t.Errorf("%s, while each watch has a place: %v", address, s.Crowded())
		}
		if s.want(1000); s.Crowded() == nil || !strings.Contains(s.Crowded().Error(), want) {
			t.Errorf("%s: %v, want %q", address, s.Crowded(), want)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestTheNodesOfAMachineDivideTheConnections(t *testing.T) {
	a := newAgent()
	a.endSlowStart()
	free := func() int { return len(a.watches.free) + len(a.reads.free) + len(a.lookups.free) }
	for range 50 {
		<-a.watches.free
	}
	if a.shareWith(2); len(a.watches.free) != 0 {
		t.Errorf("%d places are free beside 50 queries", len(a.watches.free))
	}
	for range 50 {
		a.watches.release()
	}
	for _, c := range []struct{ neighbors, places int }{{2, 59}, {0, 100}, {1, 89}, {200, 3}, {0, 100}} {
		if a.shareWith(c.neighbors); free() != c.places {
			t.Errorf("%d places with %d neighbors, want %d", free(), c.neighbors, c.places)
		}
	}
}
