package unmatched

import "testing"

func equalTo(values ...string) (ps Patterns[string]) {
	for _, value := range values {
		ps.Add("key", value, func(s string) bool { return s == value })
	}
	return ps
}

func TestAMatchOutlastsAReload(t *testing.T) {
	old, next := equalTo("a", "b"), equalTo("c", "b", "a")
	old.Try("a")
	old.Try("c")
	next.Inherit(old)
	if got := next.Unmatched(); len(got) != 2 || got[0].Value != "c" || got[1].Value != "b" {
		t.Errorf("unmatched are %v, want c and b", got)
	}
}
