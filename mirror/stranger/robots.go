package stranger

import (
	"net/url"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const robotsTarget = "/robots.txt"

// robots are the rules of a robots.txt (RFC 9309) for the stranger. nil allows everything.
type robots struct {
	rules    []robotsRule
	sitemaps []*url.URL
}

type robotsRule struct {
	pattern string // must match a whole target; only * is special
	rank    int    // the length of the rule as it is written, in its normal percent-encoding
	allows  bool
}

// A robotsGroup says to whom the rules after some lines of user-agent apply.
type robotsGroup struct {
	forStranger, forAnybody bool
	hasRules                bool // so a further user-agent begins the next group
}

// parseRobots skips each line that it does not know. The groups that name the stranger count
// together, and only without any such group those for *.
func parseRobots(text string) *robots {
	var (
		r          robots
		group      robotsGroup
		forAnybody []robotsRule
		isNamed    bool
	)
	for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\r' || c == '\n' }) {
		line, _, _ = strings.Cut(line, "#")
		key, value, _ := strings.Cut(line, ":")
		key = strings.ToLower(strings.TrimSpace(key))
		value = strings.TrimSpace(value)
		switch key {
		case "user-agent":
			if group.hasRules {
				group = robotsGroup{}
			}
			product, _, _ := strings.Cut(value, "/")
			group.forStranger = group.forStranger || strings.EqualFold(product, agent)
			group.forAnybody = group.forAnybody || product == "*"
			isNamed = isNamed || group.forStranger
		case "allow", "disallow":
			group.hasRules = true
			switch {
			case value == "":
			case group.forStranger:
				r.rules = append(r.rules, newRobotsRule(value, key == "allow"))
			case group.forAnybody:
				forAnybody = append(forAnybody, newRobotsRule(value, key == "allow"))
			}
		case "sitemap":
			if to, err := url.Parse(value); err == nil && value != "" {
				r.sitemaps = append(r.sitemaps, to)
			}
		}
	}
	if !isNamed {
		r.rules = forAnybody
	}
	return &r
}

func newRobotsRule(written string, allows bool) robotsRule {
	pattern, hasEnd := strings.CutSuffix(written, "$")
	if !hasEnd {
		pattern += "*"
	}
	return robotsRule{pattern: strings.Clone(pattern), rank: len(mirror.Normal(written)), allows: allows}
}

// allows goes by the longest rule that matches, and Allow wins a tie (section 2.2.2).
func (r *robots) allows(target string) bool {
	if r == nil || target == robotsTarget {
		return true
	}
	best := robotsRule{allows: true}
	for _, rule := range r.rules {
		outranks := rule.rank > best.rank || rule.rank == best.rank && rule.allows
		if outranks && rule.matches(target) {
			best = rule
		}
	}
	return best.allows
}

// matches takes a byte for its percent-encoding, unless it is a delimiter at that place of the target.
func (r robotsRule) matches(target string) bool {
	_, query, _ := strings.Cut(target, "?")
	pattern := r.pattern
	// After a mismatch, the last star takes one more octet, and the comparison goes on from there.
	var afterStar, beyondStar string
	for target != "" {
		if rest, isStar := strings.CutPrefix(pattern, "*"); isStar {
			if rest == "" {
				return true
			}
			pattern = rest
			afterStar, beyondStar = rest, target
			continue
		}
		delimiters := "/?"
		if len(target) <= len(query) {
			delimiters = "&="
		}
		if restOfPattern, restOfTarget, same := cutSameOctet(pattern, target, delimiters); same {
			pattern, target = restOfPattern, restOfTarget
			continue
		}
		if afterStar == "" {
			return false
		}
		_, _, beyondStar = registry.CutOctet(beyondStar)
		pattern, target = afterStar, beyondStar
	}
	return strings.Trim(pattern, "*") == ""
}

func cutSameOctet(pattern, target, delimiters string) (restOfPattern, restOfTarget string, same bool) {
	if pattern == "" {
		return "", "", false
	}
	want, wantEncoded, restOfPattern := registry.CutOctet(pattern)
	got, gotEncoded, restOfTarget := registry.CutOctet(target)
	isDelimiter := strings.IndexByte(delimiters, got) >= 0
	return restOfPattern, restOfTarget, want == got && (wantEncoded == gotEncoded || !isDelimiter)
}
