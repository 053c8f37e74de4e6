package server_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestInAnOutageTheClientsPreferenceRanksBeforeAge(t *testing.T) {
	const html, json = "text/html", "application/json"
	for name, change := range map[string]func(*config){
		"plain": func(*config) {}, "a site": func(c *config) { c.mirror.Website = true }, "by Vary": func(c *config) { c.mirror.Forward = []string{"*"} },
	} {
		var down atomic.Bool
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			if kind := r.Header.Get("Accept"); down.Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			} else {
				answers(kind, "Content-Type: "+kind, "Vary: Accept", "Cache-Control: public, max-age=3600")(w, r)
			}
		}, change)
		for _, order := range [][]string{{html, json}, {json, html}} {
			request, newer := "GET /"+strings.Join(order, "/"), order[1]
			down.Store(false)
			for _, kind := range order {
				n.expect(200, request, "Accept: "+kind)
			}
			down.Store(true)
			for accept, want := range map[string]string{
				"text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7": html,
				"application/json, text/plain, */*": json, "text/html;q=0.1, */*": json, "text/html;q=0.5, application/json;q=0.4": html,
				"*/*": newer, "text/html, application/json": newer,
			} {
				if r := n.expect(200, request, "Accept: "+accept); r.body != want {
					t.Errorf("%s, %s for %s: %s", name, request, accept, r)
				}
			}
		}
	}
}
