package http_test

import (
	"testing"

	"github.com/edgecache/edgecache/http"
)

func TestAnAdminPortOnlyForReadersAlsoTakesTheNodesOwnToken(t *testing.T) {
	o, a, d := http.Defaults(), http.AdminDefaults(), newContractNode().deps()
	o.Listen, a.Listen = "127.0.0.1:0", "127.0.0.1:0"
	o.Tokens = []http.Token{hashed("client", "client-secret", nil, "read")}
	a.Tokens = []http.Token{hashed("prometheus", "metrics-secret", nil, "metrics")}
	own := ""
	d.SaveToken = func(name, secret string) (string, func(), error) { own = secret; return "/" + name, func() {}, nil }
	srv, err := http.New(o, a, d)
	if err == nil {
		err = srv.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer srv.Close()
	status := func(secret string) int {
		resp, _ := request(t, "GET", "http://"+srv.AdminAddr()+"/v1/status", bearer+secret, "")
		return resp.StatusCode
	}
	if mine, scraper, client := status(own), status("metrics-secret"), status("client-secret"); mine != 200 || scraper != 403 || client != 401 {
		t.Errorf("the node's token gets %d, that of Prometheus %d, and that of a client %d; want 200, 403 and 401", mine, scraper, client)
	}
	a.Tokens = append(a.Tokens, hashed("ops", "ops-secret", nil, "admin"))
	if err := srv.SetLive(o, a); err != nil || status(own) != 401 {
		t.Errorf("beside a token with the scope admin, the node's token gets %d (%v); want 401", status(own), err)
	}
}
