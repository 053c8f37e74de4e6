package server

import "testing"

func FuzzFileLinks(f *testing.F) {
	f.Add([]byte(`<a href="//files.example/a.whl">`))
	f.Add([]byte(`{"url":"https:\/\/files.example\/a.whl","dl":`))
	f.Fuzz(func(t *testing.T, index []byte) {
		for link := range fileLinks(index) {
			if len(link) >= len(index) {
				t.Errorf("%q is no part of the index", link)
			}
		}
	})
}
