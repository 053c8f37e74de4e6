package outbound

import (
	"bytes"
	"net/http"
	"net/url"
	"testing"
)

func FuzzRequestsAreWrittenAsByNetHTTP(f *testing.F) {
	for _, host := range []string{"", "a.example:80", "bücher.example", "[::1%lo]:80", "a\r\nb"} {
		f.Add(host, "/a b", "c=d", "", "Accept", "*/*")
	}
	for _, name := range []string{"Host", "User-Agent", "Content-Length", "Transfer-Encoding", "Trailer", "lower", "a b", ""} {
		f.Add("", "", "", " a ", name, " a\r\nb: c\n")
	}
	f.Add("", "/", "a\r\nb", "a", "A", "")
	f.Fuzz(func(t *testing.T, host, path, query, agent, name, value string) {
		for _, h := range []http.Header{{name: {value}}, {"User-Agent": {agent}, "Cookie": {"b", "a"}, "Via": nil, name: {value, "a"}}} {
			req := &http.Request{Method: "GET", Host: host, URL: &url.URL{Host: "origin.example", Path: path, RawQuery: query}, Header: h}
			var got, want bytes.Buffer
			if err, wanted := writeRequest(&got, req), req.Write(&want); (err == nil) != (wanted == nil) || got.String() != want.String() {
				t.Errorf("%q, %v; want %q, %v", &got, err, &want, wanted)
			}
		}
	})
}
