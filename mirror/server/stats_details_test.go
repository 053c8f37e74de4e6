package server_test

import (
	"testing"
)

func TestTheForecastLearnsTheNamesOfCredentialsAndNoValue(t *testing.T) {
	for header, want := range map[string]string{
		"Authorization: Bearer hush":            "Authorization",
		"Cookie: _ga=hush; consent=hush":        "Cookie: _ga, consent",
		"Cookie: hush; aHVzaA==; session=hush=": "Cookie: session",
		"Cookie: hush":                          "Cookie",
	} {
		n := start(t, answers("one"))
		ledger := n.ports.AccessControl("api", "127.0.0.1:0", false).Traffic()
		ledger.Add("api")
		n.expect(200, "GET /a", header)
		if got := ledger.Sample("api").Reads[0].Detail(); got.Credential != want || !got.Private {
			t.Errorf("%s: %+v", header, got)
		}
	}
}
