package server_test

import (
	"maps"
	"testing"
)

func TestTheSampleKeepsOnlyTheHeadersThatChooseACopy(t *testing.T) {
	n := start(t, answers("one", aPage, "Vary: Dnt, Cookie"), website)
	ledger := n.ports.AccessControl("api", "127.0.0.1:0", false).Traffic()
	ledger.Add("api")
	n.expect(200, "GET /a", "Dnt: 1", "Referer: /hush", ann)
	got := maps.Collect(ledger.Sample("api").Reads[0].Headers.All())
	if got["Dnt"] != "1" || got["X-Forwarded-Proto"] != "http" || got["Cookie"]+got["Referer"] != "" {
		t.Errorf("got %v", got)
	}
}
