package mcp

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func FuzzAStaleEntryChangesOnlyByItsNote(f *testing.F) {
	for _, seed := range []string{
		`{"server":{"_meta":{}},"_meta":{"a":{"b":[1.50]}}}`, `{"_meta" : { } }`, `{}`, `{ "server": {"name": "_meta"} }`,
		`{"_meta":null,"x":"_meta"}`, `{"\\\"":"\\","_meta":{"a":1}}`, `{"a":[{"_meta":{}}]}`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, entry string) {
		if !json.Valid([]byte(entry)) || !strings.HasPrefix(entry, "{") {
			return
		}
		got := string(appendStale(nil, []byte(entry), time.Minute))
		at, end := strings.Index(got, `"`+staleKey), 0
		for at > 0 && end < len(entry) && entry[end] == got[end] {
			end++ // the note may begin with the same bytes as what follows it
		}
		if !json.Valid([]byte(got)) || at < 0 || !strings.HasSuffix(got, entry[end:]) {
			t.Fatalf("%s became %s", entry, got)
		}
	})
}

func FuzzParseCursor(f *testing.F) {
	f.Add(cursor{"io.x/srv", "1.0.0", "srv"}.String())
	f.Add("")
	f.Add("AAAA")
	f.Add(cursor{name: "a"}.String() + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := parseCursor(text); err == nil && c.String() != text {
			t.Fatalf("%q is read as %+v, which is written as %q", text, c, c.String())
		}
	})
}

func TestEachEntryHasMeta(t *testing.T) {
	for entry, want := range map[string]string{
		`{"server":{"_meta":{}}}`:         `{"server":{"_meta":{}},"_meta":{}}`,
		"{ }\n":                           `{"_meta":{}}`,
		`{"_meta": {"a":1}, "server":{}}`: `{"_meta": {"a":1}, "server":{}}`,
		`"no object"`:                     `"no object"`,
	} {
		if got := string(appendFresh(nil, []byte(entry))); got != want {
			t.Errorf("%s: %s, want %s", entry, got, want)
		}
	}
}
