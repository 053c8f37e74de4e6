package server_test

import (
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/internal/testkit"
)

func signing(t *testing.T) func(*config) {
	return func(c *config) {
		c.http.Tokens = []httpd.Token{token("ann", "read")}
		c.mirror.Auth = login.Options{SigV4: login.SigV4{Region: "eu-west-1", Service: "s3",
			AccessKeyIDFile: testkit.Files(t, "id", "EXAMPLEKEYID"), SecretAccessKeyFile: testkit.Files(t, "secret", "example-secret-key")}}
	}
}

func TestARefusalOfTheNodesLoginOrClockIsAnOutage(t *testing.T) {
	ofS3 := func(status int, code string) utterance {
		return utterance{status, "Content-Type: application/xml", `<?xml version="1.0"?><Error><Code>` + code + "</Code></Error>"}
	}
	for refusal, isOutage := range map[utterance]bool{
		ofS3(403, "RequestTimeTooSkewed"): true,
		ofS3(403, "InvalidAccessKeyId"):   true,
		ofS3(400, "ExpiredToken"):         true,
		ofS3(403, "AccessDenied"):         false,
		{403, "X-Amzn-Errortype: UnrecognizedClientException:http://internal.example/", ""}:              true,
		{400, "Content-Type: application/x-amz-json-1.1", `{"__type": "a.b#InvalidSignatureException"}`}: true,
		{403, "X-Ms-Error-Code: AuthenticationFailed", ""}:                                               true,
		{403, `Www-Authenticate: Bearer error="invalid_token"`, ""}:                                      true,
		{401, `Www-Authenticate: Bearer error="insufficient_scope"`, ""}:                                 false,
		{401, "", ""}: true,
	} {
		for _, method := range []string{"GET", "HEAD"} {
			n, say := startSaying(t, withProfile("downloads"), signing(t))
			request := method + " /object"
			say(utterance{200, "", "bytes"})
			n.expect(200, request, bearer("ann"))
			for _, answer := range []utterance{refusal, unavailable} {
				say(answer)
				if r := n.ask(request, bearer("ann")); (r.StatusCode == 200) != isOutage {
					t.Errorf("%s after %v and %d: %s", method, refusal, answer.status, r)
				}
			}
			say(refusal)
			if r := n.expect(refusal.status, "GET /other", bearer("ann")); r.body != refusal.body {
				t.Errorf("without an entry: %s", r)
			}
		}
	}
}
