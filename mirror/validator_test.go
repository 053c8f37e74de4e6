package mirror_test

import (
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyAStrongValidatorShowsThatTwoBodiesAreTheSame(t *testing.T) {
	const early, late = "Mon, 01 Jan 2024 00:00:00 GMT", "Mon, 01 Jan 2024 00:00:01 GMT"
	o := mirror.Options{Address: "http://127.0.0.1"}.WithDefaults()
	record := func(length int64, pairs ...string) *registry.Record {
		h := http.Header{}
		for ; len(pairs) > 0; pairs = pairs[2:] {
			h.Set(pairs[0], pairs[1])
		}
		return mirror.WithBody(o.NewRecord("a#", 200, h, nil, 0), mirror.Body{ID: bodies.NewID(), Length: length})
	}
	for _, c := range []struct {
		pairs []string
		same  bool
	}{
		{[]string{"Etag", `"1"`}, true},
		{[]string{"Last-Modified", early, "Date", late}, true},
		{[]string{"Last-Modified", early, "Date", early}, false},
		{[]string{"Etag", `W/"1"`, "Last-Modified", early, "Date", late}, false},
		{[]string{"Etag", `"1"`, "Content-Encoding", "gzip"}, false},
		{nil, false},
	} {
		rec := record(9, c.pairs...)
		if mirror.SameBytes(rec, record(9, c.pairs...)) != c.same || !mirror.SameBytes(rec, rec) {
			t.Errorf("%q: want %t", c.pairs, c.same)
		}
		for _, other := range []*registry.Record{nil, record(8, c.pairs...), record(9, "Etag", `"2"`)} {
			if mirror.SameBytes(rec, other) {
				t.Errorf("%q is taken for %v", c.pairs, other)
			}
		}
	}
}

func TestWithoutValidatorsOnlyEqualContentIsTheSameVersion(t *testing.T) {
	for _, c := range []struct {
		status      int
		ours, other string
		want        bool
	}{{200, "a", "a", true}, {200, "a", "b", false}, {200, "", "", false}, {302, "Found", "Found", false}} {
		record := func(body string) *registry.Record {
			return new(mirror.Options).NewRecord("a#", c.status, http.Header{}, []byte(body), 0)
		}
		if got := mirror.SameVersion(record(c.ours), record(c.other)); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
