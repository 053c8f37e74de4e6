package feed_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// A store notes its writes. Their names decide what becomes of them.
type store struct{ writes []feed.Write }

func (*store) Check(w feed.Write) error {
	if w.Name == "foreign" {
		return errors.New("not of this registry")
	}
	return nil
}

func (s *store) Apply(_ context.Context, writes []feed.Write) (outcomes []feed.Outcome, _ error) {
	s.writes = append(s.writes, writes...)
	for _, w := range writes {
		outcomes = append(outcomes, map[string]feed.Outcome{"older": feed.Older, "ancient": feed.TooOld}[w.Name])
	}
	return outcomes, nil
}

func (*store) Announce(context.Context) {}

func (*store) Overtaken(_ context.Context, writes []feed.Write) ([]bool, error) {
	return make([]bool, len(writes)), nil
}

// A written is what a writer has made of messages.
type written struct {
	registry.Batch
	writes  []feed.Write
	results []feed.Result
}

func (w written) String() string {
	var list []string
	for _, write := range w.writes {
		if write.Delete {
			list = append(list, "DEL "+write.Name)
		} else {
			list = append(list, strings.TrimSuffix(fmt.Sprintf("SET %s %s %s", write.Name, write.Value, write.TTL), " 0s"))
		}
	}
	if w.Skipped > 0 {
		list = append(list, w.DataError.Error())
	}
	return strings.Join(list, "; ")
}

func newWriter(t *testing.T, change func(*feed.Mapping, *feed.Writing)) (*feed.Writer, *store) {
	t.Helper()
	m := feed.Mapping{Key: registry.Strings{"/k", "key"}, Name: "{key}", Action: "/op", Value: "/v", Time: "/t",
		Actions: map[string]string{"0": "change", "1": "delete", "2": "ignore", "3": "all"}}
	o := feed.WritingDefaults()
	o.Write, o.TTL, o.Results = true, registry.Strings{"/far", "/near"}, feed.Results{Topic: "done", Change: "2", Delete: "3"}
	if change != nil {
		change(&m, &o)
	}
	mapper, err := m.Compile()
	if err := errors.Join(err, o.Check(m)); err != nil {
		t.Fatal(err)
	}
	s := &store{}
	w, err := feed.NewWriter(mapper, o, s)
	if err != nil {
		t.Fatal(err)
	}
	return w, s
}

func writeAll(t *testing.T, change func(*feed.Mapping, *feed.Writing), messages ...feed.Message) (out written) {
	t.Helper()
	w, s := newWriter(t, change)
	var err error
	out.Batch, err = w.Write(t.Context(), messages, func(_ context.Context, r []feed.Result) error { out.results = r; return nil }, feed.Debts{})
	if err != nil {
		t.Fatal(err)
	}
	out.writes = s.writes
	return out
}

func bodies(texts ...string) (messages []feed.Message) {
	for i, text := range texts {
		messages = append(messages, feed.Message{Value: []byte(text), Offset: int64(i)})
	}
	return messages
}

func TestWhatAMessageWrites(t *testing.T) {
	for body, want := range map[string]string{
		`{"op":0,"k":"a","t":1,"v":{"n": 1}}`:           `SET a {"n": 1}`,
		`{"op":0,"k":"a","t":1,"v":"text"}`:             `SET a "text"`,
		`{"op":0,"k":"a","t":1,"v":null}`:               `SET a null`,
		`{"op":0,"k":"a","t":1,"v":1,"far":9,"near":2}`: `SET a 1 9s`,
		`{"op":0,"k":"a","t":1,"v":1,"far":0,"near":2}`: `SET a 1 2s`,
		`{"op":0,"k":"a","t":1,"v":1,"far":-1}`:         `SET a 1`,
		`{"op":0,"k":"a","t":1,"v":1,"near":"90s"}`:     `SET a 1 1m30s`,
		`{"op":1,"k":["a","b"],"t":1}`:                  `DEL a; DEL b`,
		`{"op":2,"k":"a","t":1,"v":1}`:                  ``,
		`{"op":3}`:                                      ``,
		`{"op":0,"k":"a","t":1,"v":1,"far":"long"}`:     `partition 0, offset 0: ttl: /far: "long": a number or a duration such as 30s expected`,
		`{"op":0,"k":"a","t":1}`:                        `partition 0, offset 0: value: /v: there is nothing`,
		`{"op":0,"k":"a","v":1}`:                        `partition 0, offset 0: time: /t: there is nothing`,
		`{"op":0,"k":"a","t":99999999999,"v":1}`:        `partition 0, offset 0: time: 5138-11-16T09:46:39Z is more than 10m0s ahead of this node's clock`,
		`{"op":0,"k":["a","b"],"t":1,"v":1}`:            `partition 0, offset 0: key: several names, but one value`,
		`{"op":1,"k":["a","foreign"],"t":1}`:            `partition 0, offset 0: "foreign": not of this registry`,
		`no JSON`:                                       `partition 0, offset 0: action: /op: the body is not JSON`,
	} {
		if got := writeAll(t, nil, bodies(body)...).String(); got != want {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
	if got := writeAll(t, nil, feed.Message{Key: []byte("a"), Sent: time.Unix(1, 0)}).String(); got != "DEL a" {
		t.Errorf("a tombstone: got %q", got)
	}
}

func TestTheTimeOfAWriteKeepsEveryNanosecond(t *testing.T) {
	for text, nanoseconds := range map[string]int64{
		`1700000000123456789`: 123456789, `1700000000123456`: 123456000, `1700000000123.5`: 123500000, `1700000000.000000001`: 1,
		`1.7e9`: 0, `"2023-11-14T22:13:20.000000007Z"`: 7,
	} {
		got := writeAll(t, nil, bodies(`{"op":1,"k":"a","t":`+text+`}`)...)
		if want := feed.NewStamp(time.Unix(1700000000, nanoseconds), 0, 0); len(got.writes) != 1 || got.writes[0].Stamp != want {
			t.Errorf("%s: got %+v, %v; want %s", text, got.writes, got.DataError, want)
		}
	}
}

func TestOnlyTheNewestMessageOfANameIsWrittenAndPublished(t *testing.T) {
	got := writeAll(t, nil, bodies(
		`{"op":0,"k":"a","t":1700000000000000002,"v":"new"}`, `{"op":1,"k":"a","t":1700000000000000001}`,
		`{"op":0,"k":"b","t":5,"v":1}`, `{"op":1,"k":["b","c"],"t":5}`,
		`{"op":1,"k":"older","t":6}`, `{"op":1,"k":"ancient","t":7}`)...)
	if want := `DEL b; DEL c; DEL older; DEL ancient; SET a "new"; the write of "ancient": it is older than the history`; !strings.HasPrefix(got.String(), want) {
		t.Errorf("got %s, want %s", got, want)
	}
	var results []string
	for _, r := range got.results {
		results = append(results, fmt.Sprintf("%s %s", r.Key, r.Value))
	}
	if want := `b {"op":3,"k":["b","c"],"t":5}; a {"op":2,"k":"a","t":1700000000000000002,"v":"new"}`; strings.Join(results, "; ") != want {
		t.Errorf("the results are %q, want %s", results, want)
	}
}

func TestAReaderWithASuccessorPublishesOnlyWhatItOwes(t *testing.T) {
	w, _ := newWriter(t, nil)
	debts, messages := feed.Debts{"owed": true}, bodies(`{"op":1,"k":"other","t":1}`, `no JSON`, `{"op":1,"k":"owed","t":2}`)
	var results []feed.Result
	err := w.Pay(t.Context(), messages, func(_ context.Context, r []feed.Result) error { results = r; return nil }, debts)
	if err != nil || len(results) != 1 || string(results[0].Key) != "owed" || len(debts) > 0 {
		t.Errorf("the results are %+v, and the debts %v: %v", results, debts, err)
	}
}

func TestAResultHasAnotherWordForItsAction(t *testing.T) {
	for _, tc := range []struct{ action, word, body, want string }{
		{"/op", "2", `{"op":"0","v": [1, 2]}`, `{"op":"2","v":[1, 2]}`},
		{"/op", "done", `{"op":0,"v":1}`, `{"op":"done","v":1}`},
		{"/in/1/op", "2", `{"in":[{"op":0},{"op":0}],"v":1}`, `{"in":[{"op":0},{"op":2}],"v":1}`},
		{"/in/op", "2", `{"in":"{\"op\":0}","v":1}`, `{"in":"{\"op\":2}","v":1}`},
		{"/op", "2", "\x00\x00\x00\x00\x07" + `{"op":0,"v":1}`, "\x00\x00\x00\x00\x07" + `{"op":2,"v":1}`},
		{"/op", "", `{"op": 0,"v":1}`, `{"op": 0,"v":1}`},
	} {
		got := writeAll(t, func(m *feed.Mapping, w *feed.Writing) {
			m.Action, m.Time, m.Name, w.Results.Change = tc.action, "", "user:{key}", tc.word
		}, feed.Message{Key: []byte("a"), Value: []byte(tc.body), Sent: time.Unix(1, 0)})
		if len(got.results) != 1 || string(got.results[0].Value) != tc.want || string(got.results[0].Key) != "a" {
			t.Errorf("%q: got %s and %+v, want %q", tc.body, got, got.results, tc.want)
		}
	}
}

func FuzzWrite(f *testing.F) {
	f.Add(`{"op":0,"k":"a","t":1.5,"v":{"n":[1]},"far":"1s"}`)
	f.Add(`"{\"op\":1,\"k\":[\"a\",\"b\"],\"t\":1e3}"`)
	f.Fuzz(func(t *testing.T, body string) {
		got := writeAll(t, nil, bodies(body)...)
		for _, w := range got.writes {
			if len(w.Stamp) != 40 || strings.Trim(string(w.Stamp), "0123456789") != "" || w.TTL < 0 {
				t.Errorf("got %+v", w)
			}
		}
		for _, r := range got.results {
			if json.Valid([]byte(body)) && !json.Valid(r.Value) {
				t.Errorf("the result is %q", r.Value)
			}
		}
	})
}

func TestASkippedResultIsReported(t *testing.T) {
	w, _ := newWriter(t, nil)
	b, err := w.Write(t.Context(), bodies(`{"op":1,"k":"a","t":1}`), func(_ context.Context, results []feed.Result) error {
		return &feed.SkippedResults{Count: 1, First: results[0].Of, Err: errors.New("too large")}
	}, feed.Debts{})
	if err != nil || b.Skipped != 1 || !strings.Contains(fmt.Sprint(b.DataError), "too large") {
		t.Errorf("%+v, %v", b, err)
	}
}
