package config

import (
	"strings"
	"testing"
)

func TestLongNamesOfNodesAreShortenedAndStayDistinct(t *testing.T) {
	const file = "registries: [{name: c, type: consul}]\n"
	nameOf := func(given string) string {
		cfg, _ := parse(t, file, []string{"EDGECACHE_NODE_NAME=" + given}, nil)
		return cfg.Node.Name
	}
	fits := strings.Repeat("a", 63)
	if got := nameOf(fits); got != fits {
		t.Errorf("a name of 63 characters becomes %s", got)
	}
	// A node that starts under another name may take another ID, so the hash must never change.
	const machine = "worker-general-purpose-0042.rack-17.frankfurt.production.example.com"
	if got, want := nameOf(machine), "worker-general-purpose-0042.rack-17.frankfurt.prod-1c42cb6208a0"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	long := strings.Repeat("a", 252)
	if a, b := nameOf(long+"a"), nameOf(long+"b"); a == b {
		t.Errorf("two names become %s", a)
	}
	for _, bad := range []string{long + "ab", fits + "_"} {
		if got := refused(t, file, []string{"EDGECACHE_NODE_NAME=" + bad}, nil); !strings.Contains(got, "1 to 253 characters") {
			t.Errorf("%s: %s", bad, got)
		}
	}
}
