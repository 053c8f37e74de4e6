package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
)

func TestWhatASignatureCoversReachesTheOrigin(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers("", forAnHour, "Signed: "+strings.Join([]string{r.Method, r.RequestURI, r.Host, r.Header.Get("Range")}, " "))(w, r)
	}, func(c *config) { c.mirror.PreserveHost, c.mirror.Credentials = true, mirror.CredentialsSeparate })
	for request, header := range map[string]string{
		"GET /b/a%20%2B":                            "Authorization: AWS4-HMAC-SHA256 Credential=a",
		"HEAD /b/a":                                 "Authorization: AWS a:b",
		"PUT /b/a?partNumber=1&uploadId=%3D":        "Authorization: AWS4-HMAC-SHA256 Credential=a",
		"HEAD /b/a?X-Amz-SignedHeaders=host":        "Accept: */*",
		"HEAD /b/a?AWSAccessKeyId=a":                "Accept: */*",
		"GET /b/a?X-Amz-SignedHeaders=host%3Brange": "Accept: */*",
	} {
		if r := n.ask(request, header, "Range: bytes=0-1"); r.Header.Get("Signed") != request+" localhost bytes=0-1" {
			t.Errorf("%s: %s", request, r)
		}
	}
	n.expect(200, "GET /b/a?X-Amz-SignedHeaders=host")
	if r := n.expect(200, "GET /b/a?X-Amz-SignedHeaders=host"); !r.hit() {
		t.Errorf("a presigned GET: %s", r)
	}
}

func TestTheNamesOfAnObjectsMetadataKeepTheirLowerCase(t *testing.T) {
	n := start(t, answers("", forAnHour, "x-amz-meta-my-key: X-Amz-Meta-Value"))
	for _, way := range []string{"Accept: stored", "Authorization: passes"} {
		got := string(must(io.ReadAll(n.dial().send(head("GET /a", way, "Connection: close")))))
		if !strings.Contains(got, "\nx-amz-meta-my-key: X-Amz-Meta-Value\r") {
			t.Errorf("%s: %q", way, got)
		}
	}
}
