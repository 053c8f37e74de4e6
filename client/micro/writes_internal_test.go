package micro

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func registration(name, id, address string) entry {
	return entriesOf(&service{Name: name, Nodes: []*node{{Id: id, Address: address}}})[0]
}

func snapshotOf(entries ...entry) *snapshot { return newSnapshot(entries, 0) }

func TestAWriteCountsUntilAnAnswerHasItOrIsNewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ws writes
		a, none := registration("web", "a", "1"), &snapshot{name: "web"}
		check := func(what string, answer *snapshot, age time.Duration, nodes int, pending bool) {
			t.Helper()
			if got, p := ws.apply(answer, time.Now().Add(-age)); len(got.entries) != nodes || p != pending {
				t.Errorf("%s: %d nodes, pending %v; want %d, %v", what, len(got.entries), p, nodes, pending)
			}
		}
		ws.note([]entry{a}, false)
		check("an answer that lacks the write", none, 0, 1, true)
		check("an answer that has it", snapshotOf(a), 0, 1, false)
		check("a deletion by somebody else", none, 0, 0, false)

		ws.note([]entry{a}, false)
		ws.note([]entry{a}, true)
		check("an answer from before both writes", none, 0, 0, true)
		check("an answer from between them", snapshotOf(a), 0, 0, true)
		time.Sleep(time.Hour)
		check("the same answer in an outage", snapshotOf(a), time.Hour, 0, true)
		if !ws.overdue("web") || ws.overdue("web") {
			t.Error("an unsettled write must cause one more request")
		}
		if time.Sleep(2 * time.Hour); !ws.overdue("web") {
			t.Error("a write that this request has not settled must cause another")
		}
		check("a later registration by somebody else", snapshotOf(a), 0, 1, false)
	})
}

func TestOnlyTheLatestWritesAreRemembered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ws writes
		for i := range mostWrites + 1 {
			ws.note([]entry{registration(strconv.Itoa(i), "a", "1")}, false)
			time.Sleep(time.Millisecond)
		}
		if len(ws.names()) > mostWrites || ws.has("0") || !ws.has(strconv.Itoa(mostWrites)) {
			t.Errorf("%d names have writes, want only the latest", len(ws.names()))
		}
	})
}
