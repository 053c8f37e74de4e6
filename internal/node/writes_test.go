package node

import (
	"strings"
	"testing"
)

func TestWritesThatMayNotBeMeantCauseAWarning(t *testing.T) {
	const writes = "\nregistries: [{name: one, type: consul}, {name: users, type: redis, write: true}]"
	token := "tokens: [{name: a, scopes: [write], sha256: " + strings.Repeat("a", 64)
	for text, want := range map[string]string{
		`http: {listen: "127.0.0.1:7400"}` + writes:                                "",
		`http: {listen: ":7400"}` + "\nregistries: [{name: users, type: redis}]":   "",
		`http: {listen: ":7400"}` + writes:                                         "can set and delete its values",
		`http: {listen: ":7400", ` + token + "}]}" + writes:                        "",
		"consul: {proxy: on}\nhttp: {" + token + "}]}" + writes:                    "as well as to Consul",
		"consul: {proxy: on}\nhttp: {" + token + ", registries: [one]}]}" + writes: "",
	} {
		_, warnings := parse(t, text, nil, nil)
		if got := strings.Join(warnings, "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s\ngot %q, want %q", text, got, want)
		}
	}
}
