package copies

import (
	"bytes"
	"reflect"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

var web = registry.Key{Registry: "r", Name: "web"}

func FuzzQuestions(f *testing.F) {
	f.Add(QuestionFrame(ask.Question{Key: web, Shape: "s", Have: 7, Holds: true, Since: -time.Second, Timeout: time.Second})[1:])
	f.Fuzz(func(t *testing.T, body []byte) {
		if _, list, err := parseRequest(body); err == nil && len(list) != 1 {
			t.Errorf("a request has %d questions", len(list))
		}
		sent, list, err := parseQuestions(body)
		if err != nil {
			return
		}
		again := appendTimes(nil, sent)
		for i := range list {
			again = appendQuestion(again, &list[i])
		}
		if sent2, list2, err := parseQuestions(again); err != nil || sent2 != sent || !reflect.DeepEqual(list, list2) {
			t.Errorf("%+v is read back as %+v, %v", list, list2, err)
		}
	})
}

func itemsBody(items []item) []byte {
	body := []byte{0}
	for i := range items {
		body = appendItem(body, &items[i])
	}
	return body
}

func FuzzItems(f *testing.F) {
	rec := &registry.Record{Key: web, Kind: registry.KindService, Wishes: registry.NoWishes}
	rec.Seal(1)
	f.Add(itemsBody([]item{
		{id: 1, answer: ask.Answer{Key: web, Record: rec, Confirmed: -5, Windows: ask.Windows{Fresh: time.Second}, Stale: true}},
		{id: 2, answer: ask.Answer{Key: web, Failure: &ask.Failure{Cause: ask.Busy, Status: 429}}},
		{id: 3, answer: ask.Answer{Key: registry.Key{Registry: "r"}, Names: []string{"a", "b"}, Tags: map[string][]string{"a": {"x"}}}},
		{news: &ask.News{Key: web}},
		{id: 4, answer: ask.Answer{Key: web}, difference: differ(rec, rec)},
	}))
	f.Fuzz(func(t *testing.T, body []byte) {
		_, items, err := parseItems(body)
		if err != nil {
			return
		}
		once := itemsBody(items)
		if _, again, err := parseItems(once); err != nil || !bytes.Equal(itemsBody(again), once) {
			t.Errorf("%+v is read back as %+v, %v", items, again, err)
		}
	})
}
