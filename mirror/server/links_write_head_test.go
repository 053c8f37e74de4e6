package server_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestTheQueryAndTheHeadersOfAWriteGiveTheOriginItsOwnLinksBack(t *testing.T) {
	s := storingDocuments(t)
	query := func(base string) string {
		return "a=" + base + "/a&b=" + url.QueryEscape(base+"/b?c=d") + "&text=see+http://localhost/a&token=x"
	}
	for _, method := range []string{"POST", "DELETE", "MOVE"} {
		s.submit(method+" /docs/a?"+query("http://localhost"), "", "Content-Md5: x", "Authorization: Bearer signature=",
			"Destination: http://localhost/b", `Link: <http://localhost/c>; rel="up"`, "Referer: http://localhost/d")
		got := s.lastCall()
		if got.URL.RawQuery != query(s.origin.URL) {
			t.Errorf("%s: the query is %s", method, got.URL.RawQuery)
		}
		h := got.Header
		if h.Get("Destination") != s.origin.URL+"/b" || h.Get("Link") != "<"+s.origin.URL+`/c>; rel="up"` || h.Get("Referer") != "http://localhost/d" {
			t.Errorf("%s: the headers are %v", method, h)
		}
	}
}

func TestReadsAndSignedURLsKeepTheirQueries(t *testing.T) {
	s := storingDocuments(t)
	for _, line := range []string{
		"GET /docs/a?redirect_uri=http://localhost/a", "POST /other?a=http://localhost/a",
		"PUT /docs/a?a=http://localhost/a&X-Amz-Signature=x", "PUT /docs/a?sig=x&a=http://localhost/a",
	} {
		s.expect(200, line)
		if _, want, _ := strings.Cut(line, "?"); s.lastCall().URL.RawQuery != want {
			t.Errorf("%s: the query is %s", line, s.lastCall().URL.RawQuery)
		}
	}
}

func TestASignedWriteWithALinkInItsQueryIsRefused(t *testing.T) {
	s := storingDocuments(t)
	for _, header := range []string{"Signature: x", "Authorization: AWS4-HMAC-SHA256 Signature=x", `Authorization: Digest uri="/docs/a"`} {
		before := len(s.calls())
		if r := s.submit("POST /docs/a?a=http://localhost/a", "", header); r.StatusCode != http.StatusUnprocessableEntity || len(s.calls()) > before {
			t.Errorf("%s: %s", header, r)
		}
		s.expect(200, "POST /docs/a?a=http://other.example/a", header)
	}
}
