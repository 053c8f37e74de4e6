package http

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestACursorRevealsNoSecretOfAName(t *testing.T) {
	cursors, key := newEntryCursors(), registry.Key{Registry: "origin", Name: "a?api_key=s3cret#"}
	cursor := cursors.after(key)
	if raw, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(cursor, sealedMark)); strings.Contains(string(raw), "s3cret") {
		t.Errorf("the cursor holds %q", raw)
	}
	if got, err := cursors.parse(cursor); got != key || err != nil {
		t.Errorf("the cursor is taken for %v, %v", got, err)
	}
	if _, err := newEntryCursors().parse(cursor); err == nil {
		t.Error("another node reads the cursor")
	}
	if _, err := cursors.parse(base64.RawURLEncoding.EncodeToString([]byte("a?api_key=m\x00origin"))); err == nil {
		t.Error("a made-up cursor may point between secrets")
	}
}

// FuzzEntriesCursor checks that only cursors are accepted that the node returns.
func FuzzEntriesCursor(f *testing.F) {
	cursors := newEntryCursors()
	for _, seed := range []string{cursors.after(registry.Key{Registry: "consul", Name: "web"}), "", "YQBi", "YQ\nBi", ".YQBi"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, cursor string) {
		if k, err := cursors.parse(cursor); err == nil && cursors.after(k) != cursor {
			t.Errorf("%q is taken for %q", cursor, cursors.after(k))
		}
	})
}
