package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestAChecksumDatabaseIsServedOnlyIfItIsInHosts(t *testing.T) {
	sums := start(t, answers("sum", forAnHour))
	root := "GET /sumdb/" + strings.TrimPrefix(sums.origin.URL, "http://")
	rule := func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "*/sumdb/*", Content: mirror.ContentFile}} }
	host := func(c *config) { c.mirror.Hosts = []string{sums.origin.URL} }
	named, unnamed, plain := start(t, http.NotFound, rule, host), start(t, http.NotFound, rule), start(t, http.NotFound, host)
	for _, path := range []string{"/supported", "/lookup/a@v1"} {
		named.expect(200, root+path, "Authorization: mine")
		unnamed.expect(404, root+path)
		plain.expect(404, root+path)
	}
	if calls := sums.calls(); len(calls) != 1 || calls[0].RequestURI != "/lookup/a@v1" || calls[0].Header["Authorization"] != nil {
		t.Errorf("the database got %v", calls)
	}
}
