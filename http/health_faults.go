package http

import (
	"regexp"
	"slices"
)

// faultKinds maps the reasons in `degraded` to kinds of faults. The first match
// counts. A kind is a constant, so no new reason can reveal anything.
var faultKinds = []struct {
	reason *regexp.Regexp
	kind   string
}{
	{regexp.MustCompile(`^draining$`), "draining"},
	{regexp.MustCompile(`^loading:`), "loading"},
	{regexp.MustCompile(`^unsynced$`), "unsynced"},
	{regexp.MustCompile(`^registry [^ :]+ down\b`), "registry down"},
	{regexp.MustCompile(`^registry `), "registry degraded"},
	{regexp.MustCompile(`^feed [^ :]+ down\b`), "feed down"},
	{regexp.MustCompile(`^feed `), "feed degraded"},
	{regexp.MustCompile(`^filter `), "filter degraded"},
	{regexp.MustCompile(`^plugin `), "plugin degraded"},
	{regexp.MustCompile(`^store slow\b`), "store slow"},
	{regexp.MustCompile(`^store full\b`), "store full"},
	{regexp.MustCompile(`^no store `), "store down"},
	{regexp.MustCompile(`^no parent:`), "no parent"},
	{regexp.MustCompile(`^(parent|an invalidation did not reach) `), "parent degraded"},
	{regexp.MustCompile(`^(mirror|this leaf has not learned the mirror) `), "registry degraded"},
	{regexp.MustCompile(`^the last reload `), "reload refused"},
	{regexp.MustCompile(`^certificate `), "certificate ends"},
	{regexp.MustCompile(`^oidc:`), "oidc degraded"},
	{regexp.MustCompile(`^audit log:`), "audit log degraded"},
	{regexp.MustCompile(`^this node was expelled `), "expelled"},
	{regexp.MustCompile(`^(member|peer|no other node|an expelled member|gossip\.secret_file) `), "cluster degraded"},
	{regexp.MustCompile(`^(this node (waits for|is new|is too old)|the members refuse|there is no majority)\b`), "cluster degraded"},
	{regexp.MustCompile(`^it has no key in common `), "cluster degraded"},
	{regexp.MustCompile(``), "other"},
}

// kindsOf returns the kinds of faults among the reasons, each once.
func kindsOf(reasons []string) (kinds []string) {
	for _, reason := range reasons {
		for _, row := range faultKinds {
			if !row.reason.MatchString(reason) {
				continue
			}
			if !slices.Contains(kinds, row.kind) {
				kinds = append(kinds, row.kind)
			}
			break
		}
	}
	return kinds
}
