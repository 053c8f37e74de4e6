package server_test

import "testing"

func TestSurrogateControlCanForbidStoring(t *testing.T) {
	for said, stored := range map[string]bool{
		"Surrogate-Control: no-store":                                    false,
		`Surrogate-Control: content="ESI/1.0", no-store`:                 false,
		"Surrogate-Control: no-store|Cdn-Cache-Control: max-age=600":     false,
		"Surrogate-Control: no-store|Connection: Surrogate-Control":      false,
		`Surrogate-Control: content="ESI/1.0"|Cache-Control: max-age=60`: true,
	} {
		n, say := startSaying(t)
		say(utterance{200, forAnHour + "|" + said, "page"})
		n.expect(200, "GET /a")
		say(unavailable)
		if r := n.ask("GET /a"); (r.body == "page") != stored {
			t.Errorf("%s: %s", said, r)
		}
	}
}
