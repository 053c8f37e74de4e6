package placement

import (
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAQueueGivesEachKeyOnceAndColdOnesLast(t *testing.T) {
	var q Queue
	for ticket, name := range []string{"cold", "a", "b", "a"} {
		q.Add(Task{Key: registry.Key{Name: name}, Ticket: uint64(ticket), Cold: name == "cold"})
	}
	for i, want := range []string{"a", "b", "cold"} {
		if got := q.Next(1); got[0].Name != want || q.Len() != 3-i || !q.HasUpTo(0) {
			t.Errorf("%+v of %d, want %s", got, q.Len(), want)
		}
	}
	q.Add(Task{Key: registry.Key{Name: "cold"}, Ticket: 9}) // it has changed while it was offered
	if got := q.Next(9); len(got) != 1 || q.HasUpTo(8) || q.Bytes() != 0 {
		t.Errorf("%+v, and %+v is left", got, q)
	}
}
