package roster_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
	"github.com/edgecache/edgecache/registry"
)

func refusal(name, address string, known bool) roster.Refusal {
	return roster.Refusal{ID: name + "1", RefusedLeaf: registry.RefusedLeaf{Name: name, Address: address, Known: known, Reason: fmt.Sprint(known)}}
}

func TestStrangersPushNoRowOutAndTakeNoRoomOfKnownLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all roster.Refusals
		all.Note(refusal("new", "10.0.0.1", false))
		time.Sleep(time.Second)
		for i := range 5000 {
			all.Note(refusal(fmt.Sprint(i), fmt.Sprint("10.0.0.", i/100+1), false))
		}
		all.Note(refusal("shop", "10.0.0.1", true))
		all.Note(refusal("shop", "10.0.0.1", false))
		rows := roster.First(500, all.Rows())
		if got := fmt.Sprint(len(rows), rows[0].Name, rows[0].Reason, rows[1].Name); got != "129shoptruenew" {
			t.Errorf("got %s", got)
		}
		time.Sleep(40 * time.Second)
		isNews := all.Note(refusal("shop", "10.0.0.1", true))
		time.Sleep(40 * time.Second)
		if rows := all.Rows(); isNews || len(rows) != 1 || time.Since(rows[0].Since) != 80*time.Second {
			t.Errorf("news: %v, and the rows %v", isNews, rows)
		}
	})
}

func TestARowGoesWhenItsLeafGetsInButNotWhenItsCloneDoes(t *testing.T) {
	r := refusal("shop", "10.0.0.1", true)
	r.LastTry = time.Now()
	before, after := r.LastTry.Add(-time.Hour), r.LastTry.Add(time.Second)
	for name, row := range map[string]struct {
		fact roster.Entry
		rows int
	}{
		"it is connected elsewhere": {roster.Entry{ID: "shop1", Name: "shop", State: roster.Connected, Since: before}, 0},
		"it was connected":          {roster.Entry{ID: "shop1", Name: "shop", State: roster.Lost, Since: before}, 1},
		"it is restarted":           {roster.Entry{ID: "shop2", Name: "shop", State: roster.Connected, Started: after, Since: after}, 0},
		"its clone moves":           {roster.Entry{ID: "shop2", Name: "shop", State: roster.Connected, Started: before, Since: after}, 1},
	} {
		if got := len(roster.StillOut([]roster.Refusal{r}, []roster.Entry{row.fact})); got != row.rows {
			t.Errorf("%s: %d rows", name, got)
		}
	}
}

func TestARowIsNotOfAConnectedLeafAndBeginsWhenItsLeafLastWent(t *testing.T) {
	r, now := refusal("shop", "10.0.0.1", false), time.Now()
	r.ID, r.Since, r.LastTry = "", now.Add(-time.Minute), now
	fact := roster.Entry{ID: "shop1", Name: "shop", Address: "10.0.0.1:5", State: roster.Connected, Since: now.Add(-30 * time.Second)}
	if rows := roster.StillOut([]roster.Refusal{r}, []roster.Entry{fact}); len(rows) > 0 {
		t.Errorf("while it is connected: %v", rows)
	}
	fact.State, fact.Seen = roster.Gone, now.Add(-14*time.Second)
	if rows := roster.StillOut([]roster.Refusal{r}, []roster.Entry{fact}); len(rows) != 1 || !rows[0].Since.Equal(fact.Seen) {
		t.Errorf("after it went: %v", rows)
	}
}
