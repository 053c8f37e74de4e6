package copies

import (
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

// recent has the last bases that have come. The cache stores an answer in another goroutine, so a
// difference may arrive before its base is there.
type recent struct {
	records [4]*registry.Record
	next    int
}

// restore turns the difference of an item into its record. Without the base, a push becomes news
// and an answer a failure, after which the cache asks again and gets the whole record.
func (l *Leaf) restore(s *session, it *item) {
	a, r := &it.answer, &s.recent
	if it.difference != nil {
		if a.Record = l.patched(r, a.Key, it.difference); a.Record == nil {
			s.conn.Send(appendKey([]byte{kindLacks}, a.Key))
			if *a = (ask.Answer{Key: a.Key, Failure: &ask.Failure{Cause: ask.Overrun}}); it.id == 0 {
				it.news = &ask.News{Key: a.Key}
			}
		}
	}
	if isBase(a.Record) {
		r.records[r.next], r.next = a.Record, (r.next+1)%len(r.records)
	}
}

// patched returns nil if the leaf has no record that fits a difference.
func (l *Leaf) patched(r *recent, key registry.Key, difference []byte) *registry.Record {
	var base *registry.Record
	for _, rec := range append(r.records[:], l.cache.InMemory(key)) {
		if rec != nil && rec.Key == key && rec.Hash() == baseOf(difference) {
			base = rec
		}
	}
	rec, _ := patch(key, base, difference) // the whole record is the cure for each error
	return rec
}
