package micro

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestANewWatcherBeginsWithWhatWasJustLookedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ws := watchers{began: time.Now()}
		ws.handOut(snapshotOf(registration("old", "a", "1")))
		time.Sleep(handedFor + time.Second)
		ws.handOut(snapshotOf(registration("web", "a", "1")))
		w := newWatcher(New(nil, ""), "")
		defer w.Stop()
		ws.add(w)
		if len(w.told) != 1 || !w.dirty["web"] {
			t.Fatalf("the watcher begins with %v, and will read %v; want web", w.told, w.dirty)
		}
		w.compare([]string{"web"}, []state{{snapshot: snapshotOf(registration("web", "a", "1"), registration("web", "b", "1"))}})
		if len(w.queue) != 1 || w.queue[0].action != actionCreate || w.queue[0].node.Id != "b" {
			t.Errorf("the results are %+v, want the creation of b", w.queue)
		}
	})
}
