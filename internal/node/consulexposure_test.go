package node

import (
	"strings"
	"testing"
)

func TestAWayPastConsulsGuardsCausesAWarning(t *testing.T) {
	const (
		plain, withToken = "\nregistries: [{name: one, type: consul}]", "\nregistries: [{name: one, type: consul, token: hush}]"
		reads, writes    = "Consul's ACLs do not protect", "allow_write_http_from"
	)
	tokens := "tokens: [{name: a, scopes: [read], sha256: " + strings.Repeat("a", 64) + "}]"
	for text, want := range map[string]string{
		`consul: {proxy: on}` + withToken:                                          "",
		`http: {listen: "[::1]:7400"}` + withToken:                                 "",
		`http: {listen: ":7400"}` + plain:                                          "",
		`http: {listen: ":7400"}` + withToken:                                      reads,
		`dns: {listen: "0.0.0.0:7453"}` + withToken:                                reads,
		`http: {listen: ":7400", anonymous: [consul], ` + tokens + "}" + withToken: reads,
		`http: {listen: ":7400", ` + tokens + "}\nconsul: {proxy: on}" + withToken: "",
		`http: {listen: "192.0.2.1:7400"}` + "\nconsul: {proxy: on}" + plain:       writes,
		`http: {listen: ":7400", faces: [mcp]}` + "\nconsul: {proxy: on}" + plain:  "",
	} {
		_, warnings := parse(t, text, nil, nil)
		if got := strings.Join(warnings, "\n"); (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hush") {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}
