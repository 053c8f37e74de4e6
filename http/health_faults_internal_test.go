package http

import "testing"

func TestEachReasonHasItsKind(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]string{
		"the last reload was refused, so the node runs its former configuration": "reload refused",
		"an invalidation did not reach the members: x":                           "parent degraded",
		"mirror api: the members fetch with a credential of their own":           "registry degraded",
		"this leaf has not learned the mirror api":                               "registry degraded",
		"gossip.secret_file has old keys":                                        "cluster degraded",
		"this node waits for 3 nodes to begin a cluster":                         "cluster degraded",
		"this node is new, and begins no cluster":                                "cluster degraded",
		"this node is too old for peer x":                                        "cluster degraded",
		"the members refuse this node: x":                                        "cluster degraded",
		"there is no majority, since x":                                          "cluster degraded",
		"it has no key in common with a node that runs":                          "cluster degraded",
	} {
		if got := kindsOf([]string{reason}); got[0] != want {
			t.Errorf("%s: %q, want %q", reason, got, want)
		}
	}
}
