package server_test

import (
	"net/http"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAPullFindsTheRegistryAmongTheMirrorsOfOneServer(t *testing.T) {
	const pull = "/v2/app/manifests/1"
	quotePath := func(w http.ResponseWriter, r *http.Request) { answers(strconv.Quote(r.URL.Path))(w, r) }
	images := mirror.Options{Name: "images", Address: "/images", ContainerRegistry: true}
	n := start(t, quotePath, func(c *config) { c.others = []mirror.Options{images} })
	c, origin := n.dial(), n.origin.Listener.Addr().String()
	for _, r := range []reply{c.get("localhost", pull), c.get(origin, pull), c.get("localhost", pull+"?ns="+origin)} {
		if r.body != strconv.Quote("/images"+pull) {
			t.Error(r)
		}
	}
	n.expectBody(strconv.Quote(pull), "GET /_mirrors/api"+pull)
	n.expect(421, "GET /v2/users")
	n.expect(421, "GET "+pull+"?ns=other.example")
	start(t, quotePath, ofImages, func(c *config) { c.others = []mirror.Options{images} }).expect(421, "GET "+pull)
}
