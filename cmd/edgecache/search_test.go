package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSkillsOfAgentsAreRanked(t *testing.T) {
	cards := map[string]string{
		"trip": `"skills":[{"id":"book_flight","name":"Flights","description":"Reserves a seat","tags":["airline"]},
			{"id":"visa","name":"Visas","description":"Tells which papers a flight needs","examples":["Is my passport enough?"]}]`,
		"hotel": `"description":"Finds a room for the night"`,
	}
	agents := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.Split(r.URL.Path, "/")[1]
		_, _ = io.WriteString(w, `{"name":"`+name+`","url":"https://example.com",`+cards[name]+`}`)
	}))
	t.Cleanup(agents.Close)
	admin := runNode(t, fmt.Sprintf(`
node: {name: test, data_dir: ""}
http: {listen: "127.0.0.1:0"}
admin: {listen: "127.0.0.1:0"}
log: {level: error}
registries:
  - {name: agents, type: a2a, agents: [{name: trip, url: "%[1]s/trip"}, {name: hotel, url: "%[1]s/hotel"}]}
`, agents.URL), nil)
	for line, want := range map[string]string{
		"skills booking flights":      "0 SKILL AGENT STATE AGE DESCRIPTION book_flight trip fresh",
		"skills flights --limit 1":    "Reserves a seat 1 skill",
		"skills passports":            "DESCRIPTION visa trip",
		"skills rooms":                "DESCRIPTION hotel fresh",
		"skills airlines -o json":     `"agent": "trip", "id": "book_flight", "name": "Flights",`,
		"skills":                      "2 edgecache: say what to search for",
		"skills a --limit 0":          "--limit: 0: a number from 1 to 1000 expected",
		"tools a --limit 3":           "--limit needs --rank",
		"tools a --rank --server any": "[rank server]",
	} {
		eventually(t, func() string {
			var out strings.Builder
			code := run(t.Context(), append(strings.Fields(line), "--address", admin), &out, &out)
			if got := fmt.Sprint(code, " ", strings.Join(strings.Fields(out.String()), " ")); !strings.Contains(got, want) {
				return fmt.Sprintf("%s: %s\nwant %s", line, got, want)
			}
			return ""
		})
	}
}
