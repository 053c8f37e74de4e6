package feed_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// debezium maps the change events of a database, as Debezium writes them.
func debezium() feed.Mapping {
	return feed.Mapping{
		Key: registry.Strings{"/after/id", "/before/id", "key/id"}, Name: "user:{key}", Value: "/after", Time: "/ts_ms",
		Action: "/op", Actions: map[string]string{"d": "delete", "t": "all", "m": "ignore", "*": "change"},
	}
}

// commands maps messages that caches of one's own send each other.
func commands() feed.Mapping {
	return feed.Mapping{Key: registry.Strings{"/key"}, Name: "{key}", Action: "/cmd",
		Actions: map[string]string{"set": "change", "del": "delete", "flush": "all", "ping": "ignore"}}
}

func TestMessages(t *testing.T) {
	plain := feed.MappingDefaults()
	valued := feed.Mapping{Key: registry.Strings{"header/id"}, Name: "{key}", Value: "body"}
	for _, c := range []struct {
		name, key, value string
		m                feed.Mapping
		want             string // name=value, all, -, or the error
	}{
		{"the key is the name", "user:42", `{"any": 1}`, plain, "user:42"},
		{"a tombstone", "user:42", "", plain, "user:42"},
		{"no key", "", "x", plain, "key: key: there is nothing"},
		{"a key that is no name", "a//b", "x", plain, `key: "a//b": name has an empty segment; write it without a leading, trailing or doubled /; match can take a part of it`},
		{"an update", `{"id":42}`, `{"op":"u","before":{"id":42},"after":{"id":42,"name":"Jo"},"ts_ms":1766500000000}`, debezium(), `user:42={"id":42,"name":"Jo"}`},
		{"a deletion", `{"id":42}`, `{"op":"d","before":{"id":42},"after":null}`, debezium(), "user:42"},
		{"its tombstone", `{"id":42}`, "", debezium(), "user:42"},
		{"a CloudEvent in binary mode", "", "{}", feed.Mapping{Key: registry.Strings{"header/ce_subject"}, Name: "{key}", Time: "header/ce_time"}, "from-header"},
		{"a CloudEvent in structured mode", "", `{"specversion":"1.0","subject":"web","data":{}}`, feed.Mapping{Key: registry.Strings{"/subject"}, Name: "{key}"}, "web"},
		{"a command", "", `{"cmd":"del","key":"user:42"}`, commands(), "user:42"},
		{"a command for all", "", `{"cmd":"flush"}`, commands(), "all"},
		{"a command that nobody knows", "", `{"cmd":"lock","key":"user:42"}`, commands(), `action: "lock" is not in actions`},
		{"truncated", "", `{"op":"t"}`, debezium(), "all"},
		{"a message of others", "", `{"op":"m"}`, debezium(), "-"},
		{"no JSON", "k", "<xml>", debezium(), "action: /op: the body is not JSON"},
		{"a value as it is", "", "\x00\xff", valued, "from-header=\x00\xff"},
	} {
		mapper, err := c.m.Compile()
		if err != nil {
			t.Fatal(err)
		}
		msg := feed.Message{Key: []byte(c.key), Value: []byte(c.value), Header: func(string) string { return "from-header" }}
		change, ok, err := mapper.Change(&msg)
		got := change.Selector.Key.Name
		switch {
		case err != nil:
			got = err.Error()
		case !ok:
			got = "-"
		case change.Selector.All:
			got = "all"
		case change.Record != nil:
			got += "=" + string(change.Record.Document)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTimesInMessages(t *testing.T) {
	m := feed.MappingDefaults()
	m.Time = "/t"
	mapper, err := m.Compile()
	if err != nil {
		t.Fatal(err)
	}
	sent, want := time.Unix(1, 0), time.UnixMilli(1766500000500).UTC()
	for _, text := range []string{`1766500000.5`, `1766500000500`, `1766500000500000`, `1766500000500000000`, `"2025-12-23T14:26:40.5Z"`} {
		b := mapper.Batch([]feed.Message{{Key: []byte("a"), Value: []byte(`{"t":` + text + `}`), Sent: sent}})
		if b.Made.UTC() != want {
			t.Errorf("%s: got %s, want %s", text, b.Made.UTC(), want)
		}
	}
	if b := mapper.Batch([]feed.Message{{Key: []byte("a"), Value: []byte(`{"t":"soon"}`), Sent: sent}}); b.Made != sent {
		t.Errorf("got %s, want that of the broker", b.Made)
	}
}

func TestMistakesInAMapping(t *testing.T) {
	m := feed.Mapping{Key: registry.Strings{"id"}, Name: "user", Match: "objects/", Actions: map[string]string{"d": "remove"}}
	const want = `key: "id": key, key/…, header/NAME, body, or a JSON pointer into the body such as /after/id expected
changes: "user": a name with {key} in it expected, as in user:{key}
match: "objects/": a text with {key} in it expected, as in objects/{key}
actions: they need a field path in action
actions.d: "remove": one of change, delete, ignore, all expected`
	if err := m.Validate(); err == nil || err.Error() != want {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

func FuzzChange(f *testing.F) {
	f.Add([]byte(`{"id":42}`), []byte(`{"op":"u","after":{"id":42}}`))
	f.Add([]byte("user:42"), []byte(nil))
	f.Add([]byte(`"{\"id\":[1,2]}"`), []byte("\x00\x00\x00\x00\x01"+`{"op":"u","after":{"id":["a",[]]}}`))
	mapper, err := debezium().Compile()
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		msg := feed.Message{Key: key, Value: value}
		c, ok, err := mapper.Change(&msg)
		if ok && err == nil && !c.Selector.All && registry.CheckName(c.Selector.Key.Name) != nil {
			t.Errorf("%q is no name", c.Selector.Key.Name)
		}
		mapper.Batch([]feed.Message{msg})
	})
}

// One message that nobody can read costs itself alone.
func TestUnreadableMessagesAreCounted(t *testing.T) {
	mapper, err := debezium().Compile()
	if err != nil {
		t.Fatal(err)
	}
	b := mapper.Batch([]feed.Message{{Value: []byte("{")}, {Value: []byte(`{"op":"u","after":{"id":1}}`)}, {Value: []byte("[]")}})
	if len(b.Changes) != 1 || b.Skipped != 2 || b.DataError == nil || b.DataError.Error() != "action: /op: the body is not JSON" {
		t.Errorf("got %+v", b)
	}
}
