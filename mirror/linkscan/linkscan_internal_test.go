package linkscan

import (
	"strings"
	"testing"
)

func FuzzFileLinks(f *testing.F) {
	f.Add([]byte(`<a href="//files.example/a.whl">`))
	f.Add([]byte(`{"url":"https:\/\/files.example\/a.whl","dl":`))
	f.Fuzz(func(t *testing.T, index []byte) {
		for link := range fileLinks(index, append(new(indexFormat).keysFor(index), AnyString)) {
			if len(link) >= len(index) {
				t.Errorf("%q is no part of the index", link)
			}
		}
	})
}

func TestAScanFindsALinkAtTheEdgeOfItsWindow(t *testing.T) {
	const link = "https://files.example/a.tgz"
	const line = " urls: " + link
	for before := 0; before <= len(line); before += 2 {
		var got string
		err := Scan(t.Context(), strings.NewReader(strings.Repeat("a", windowSize-before)+line), false, func(link string, _ Key) bool {
			got = strings.Clone(link)
			return false
		})
		if got != link || err != nil {
			t.Errorf("with %d bytes in the first window: %q, %v", before, got, err)
		}
	}
}
