package outbound_test

import (
	"net/url"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestAPathKeepsItsEscapesBesideAnyByte(t *testing.T) {
	for path, want := range map[string]string{
		"/a%2Fb/c|d?e|f": "/a%2Fb/c%7Cd?e|f", "/a%2fb/ü ^": "/a%2fb/%C3%BC%20%5E", "/a%2Fb/\xff": "/a%2Fb/%FF", "/a%3A[b]": "/a%3A[b]", "/a": "/a",
	} {
		u, err := url.Parse("http://a.example" + path)
		if err != nil {
			t.Fatal(err)
		}
		if outbound.KeepEscapes(u); u.RequestURI() != want {
			t.Errorf("%q: got %q, want %q", path, u.RequestURI(), want)
		}
	}
}
