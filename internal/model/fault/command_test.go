package fault_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/fault"
)

func TestTheCommandsOfARemedyGetTheFlagsThatReachTheNode(t *testing.T) {
	for _, row := range []struct{ remedy, flags, want string }{
		{"<edgecache list> or <edgecache reload>.", " --config a", "<edgecache list --config a> or <edgecache reload --config a>."},
		{`<edgecache forget b --config '/it'\''s here' --address c:1>`, " --ca d", "<edgecache forget b --ca d>"},
		{"<edgecache reload --config a>", "", "<edgecache reload>"},
		{"<edgecache doctor>", " --config a --address c:1", "<edgecache doctor --config a>"},
		{"<edgecache doctor --config a>", " --address c:1", "<edgecache doctor --config a>"},
		{"<edgecache status> on a member", " --config a", "<edgecache status> on a member"},
		{"<edgecache init --renew> there", " --config a", "<edgecache init --renew> there"},
		{"<edgecache init --renew> where you ran init", " --config a", "<edgecache init --renew> where you ran init"},
		{"raise <cache.memory>", " --config a", "raise <cache.memory>"},
	} {
		quoted := strings.NewReplacer("<", "`", ">", "`").Replace
		if got := fault.WithFlags(quoted(row.remedy), row.flags); got != quoted(row.want) {
			t.Errorf("%s with %q: %s, want %s", row.remedy, row.flags, got, row.want)
		}
	}
}
