package feed_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// said returns the changes in messages, and why the first skipped one was.
func said(t *testing.T, m feed.Mapping, messages ...feed.Message) string {
	t.Helper()
	m.Name = "{key}"
	mapper, err := m.Compile()
	if err != nil {
		t.Fatal(err)
	}
	var words []string
	b := mapper.Batch(messages)
	for _, c := range b.Changes {
		switch {
		case c.Selector.All:
			words = append(words, "all")
		case c.Record != nil:
			words = append(words, c.Selector.Key.Name+"="+string(c.Record.Document))
		default:
			words = append(words, c.Selector.Key.Name)
		}
	}
	if b.DataError != nil {
		words = append(words, fmt.Sprintf("(%d skipped: %v)", b.Skipped, b.DataError))
	}
	return strings.Join(words, " ")
}

func TestEveryNameInAMessageCounts(t *testing.T) {
	const rows = `{"data":[{"id":"1"},{"id":2},{},{"id":"3"}],"old":[{"id":"4"}]}`
	const framed = "\x00\x00\x00\x00\x02"
	var many strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&many, "%d,", i)
	}
	for _, c := range []struct{ name, places, value, key, body, want string }{
		{"Canal's rows", "/data/*/id /old/*/id", "", "", rows, "1 2 3 4"},
		{"the first row stands for all", "/data/0/id", "/data/0", "", rows, "1 2 3"},
		{"another row stands for itself", "/data/1/id", "", "", rows, "2"},
		{"one row has its value", "/old/*/id", "/old/0", "", rows, `4={"id":"4"}`},
		{"no row has the field", "/data/*/name", "", "", rows, "(1 skipped: key: /data/*/name: there is nothing)"},
		{"a list of keys", "/keys", "", "", `{"keys":["a","b","a"]}`, "a b"},
		{"the body is a list", "body", "", "", `["a","b"]`, "a b"},
		{"an element of a command", "/0", "", "", `["a","its value"]`, "a"},
		{"an empty list", "/keys", "", "", `{"keys":[]}`, ""},
		{"one that no lookup can have", "/keys", "", "", `{"keys":["a//b",null,"c"]}`, "c"},
		{"a member that is called *", "/*/id", "", "", `{"*":{"id":1},"b":{"id":2}}`, "1"},
		{"too many", "body", "", "", "[" + many.String() + `"more"]`, "all"},
		{"a new name", "/after/n /before/n", "/after", "", `{"before":{"n":"cart"},"after":{"n":"basket"}}`, `basket={"n":"basket"} cart`},
		{"the same name", "/after/n /before/n key", "", "cart", `{"before":{"n":"cart"},"after":{"n":"cart"}}`, "cart"},
		{"an object", "key", "", `{"id":150}`, "", `(1 skipped: key: "{\"id\":150}" is JSON and no name; a field path within it expected, such as key/id or /id/$oid)`},
		{"an object in a text", "key/id", "", `{"id":"{\"$oid\":\"5f\"}"}`, "", `(1 skipped: key: "{\"$oid\":\"5f\"}" is JSON and no name; a field path within it expected, such as key/id or /id/$oid)`},
		{"MongoDB's id", "key/id/$oid", "", `{"id":"{\"$oid\":\"5f\"}"}`, "", "5f"},
		{"a hash tag", "key", "", `{user}:1`, "", "{user}:1"},
		{"brackets", "key", "", `[eu]web`, "", "[eu]web"},
		{"behind the id of a schema", "/after/id key", "/after", framed + `"k"`, framed + `{"after":{"id":120}}`, `120={"id":120} k`},
		{"Avro", "/id", "", "", framed + "\x06web", "(1 skipped: key: /id: the body is not JSON)"},
	} {
		m := feed.Mapping{Key: strings.Fields(c.places), Value: c.value}
		if got := said(t, m, feed.Message{Key: []byte(c.key), Value: []byte(c.body)}); got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAPartOfAKeyIsTheName(t *testing.T) {
	for _, c := range []struct{ match, keys, want string }{
		{"/blobs/{key}.json", "/blobs/web.json /logs/1 /blobs/eu/db.json", "web eu/db"},
		{"objects/{key}", "/blobs/web", `(1 skipped: key: "/blobs/web": it does not fit match)`},
		{"{key}", `{"id":150}`, `{"id":150}`},
	} {
		var messages []feed.Message
		for key := range strings.FieldsSeq(c.keys) {
			messages = append(messages, feed.Message{Key: []byte(key)})
		}
		if got := said(t, feed.Mapping{Key: registry.Strings{"key"}, Match: c.match}, messages...); got != c.want {
			t.Errorf("%s: got %s, want %s", c.match, got, c.want)
		}
	}
}

func TestAMessageSelectsWhatTheMappingSays(t *testing.T) {
	for _, c := range []struct {
		selects, changes, key string
		want                  []registry.Selector
		dataError             string
	}{
		{"url", "/users/{key}", "a%2Fb?v=1", []registry.Selector{{Prefix: "users/a%2Fb?v=1#"}, {Prefix: "users/a%252Fb%3Fv=1#"}, {Prefix: "users/a%252Fb%3Fv%3D1#"}}, ""},
		{"url", "/users/{key}", "a/b c", []registry.Selector{{Prefix: "users/a%2Fb%20c#"}, {Prefix: "users/a/b%20c#"}}, ""},
		{"url", "/users?name={key}", "a b", []registry.Selector{{Prefix: "users?name=a%20b#"}, {Prefix: "users?name=a+b#"}}, ""},
		{"prefix", "/users/{key}/", "a@b", []registry.Selector{{Prefix: "users/a@b/"}, {Prefix: "users/a%40b/"}}, ""},
		{"url", "{key}", "https://api.example/users/", []registry.Selector{{Prefix: "users/#"}}, ""},
		{"url", "{key}", "/" + strings.Repeat("x", 600), nil, ""},
		{"url", "{key}", "users", nil, "begins with /"},
		{"url", "/users/{key}", "../admin", nil, "segments"},
		{"prefix", "/users/{key}/", "7", []registry.Selector{{Prefix: "users/7/"}}, ""},
		{"prefix", "{key}", "/", []registry.Selector{{All: true}}, ""},
		{"prefix", "team-{key}", "a/", []registry.Selector{{Prefix: "team-a/"}}, ""},
		{"tag", "user-{key}", "7", []registry.Selector{{Tag: "user-7"}}, ""},
		{"tag", "{key}", strings.Repeat("x", 600), nil, "1 to 512 bytes"},
	} {
		mapper, err := feed.Mapping{Key: registry.Strings{"key"}, Name: c.changes, Selects: c.selects}.Compile()
		if err != nil {
			t.Fatal(err)
		}
		b := mapper.Batch([]feed.Message{{Key: []byte(c.key)}})
		var got []registry.Selector
		for _, change := range b.Changes {
			got = append(got, change.Selector)
		}
		if !slices.Equal(got, c.want) || (b.DataError == nil) != (c.dataError == "") || !strings.Contains(fmt.Sprint(b.DataError), c.dataError) {
			t.Errorf("%s %s of %.20s: got %+v and %v, want %+v and %q", c.selects, c.changes, c.key, got, b.DataError, c.want, c.dataError)
		}
	}
	for _, m := range []feed.Mapping{{Selects: "urls"}, {Selects: "tag", Value: "body"}} {
		if m.Key, m.Name = (registry.Strings{"key"}), "{key}"; m.Validate() == nil {
			t.Errorf("%+v is valid", m)
		}
	}
}
