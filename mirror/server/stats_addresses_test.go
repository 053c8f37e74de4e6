package server_test

import (
	"net/http"
	"strings"
	"testing"
)

func (n *node) warns(of string) bool { return strings.Contains(strings.Join(n.Warnings(), "\n"), of) }

func TestTheStatusNamesAProxyThatIsNotListed(t *testing.T) {
	n := start(t, answers("code"), withProfile("helm"))
	n.expect(200, "GET /direct.tgz")
	if len(n.Warnings()) > 0 {
		t.Errorf("without a proxy: %q", n.Warnings())
	}
	n.expect(200, "GET /a.tgz", fromOffice)
	if !n.warns("127.0.0.1 names clients, and is not in http.trusted_proxies") || n.warns("`forward:") {
		t.Errorf("behind one: %q", n.Warnings())
	}
	n.Move(n.setup)
	if len(n.Warnings()) > 0 {
		t.Errorf("after a reload: %q", n.Warnings())
	}
}

func TestTheStatusAdvisesForwardUntilTheOriginRefusesAnAddress(t *testing.T) {
	for _, refusal := range []int{403, 404, 302} {
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/missing.tgz" {
				w.WriteHeader(http.StatusNotFound)
			} else if r.URL.Path == "/internal.tgz" && r.Header.Get("X-Forwarded-For") != "10.0.0.11" {
				w.Header().Set("Location", "/login")
				w.WriteHeader(refusal)
			}
			answers("code")(w, r)
		}, withProfile("helm"), behindBalancer)
		for _, from := range []string{fromOffice, fromOutside} {
			n.expect(200, "GET /public.tgz", from)
			n.expect(404, "GET /missing.tgz", from)
		}
		n.expect(200, "GET /internal.tgz", fromOffice)
		if !n.warns(`"Date", "X-Forwarded-For"]` + "`, which serves each stored package") {
			t.Errorf("before a %d: %q", refusal, n.Warnings())
		}
		n.expect(refusal, "GET /internal.tgz", fromOutside)
		if n.warns("`forward:") {
			t.Errorf("after a %d: %q", refusal, n.Warnings())
		}
	}
}
