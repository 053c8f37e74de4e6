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

func TestACallHasFewBytes(t *testing.T) {
	for _, c := range []struct {
		task Task
		want int
	}{{Task{Size: 1 << 10}, 100}, {Task{Size: ShortBody, Whole: true}, 4}, {Task{Size: 2 << 20}, 2}} {
		var q Queue
		for i := range 100 {
			c.task.Name = string(rune('a' + i))
			q.Add(c.task)
		}
		if got := len(q.Next(MostOffers)); got != c.want {
			t.Errorf("%d tasks like %+v, want %d", got, c.task, c.want)
		}
	}
}
