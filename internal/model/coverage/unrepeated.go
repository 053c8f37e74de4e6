package coverage

import (
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// The copy of a URL with a time, a signature or a nonce answers nobody, because the next read has
// another. One URL does not show that, but a series of them on one path does.
const (
	minBriefURLs  = 3 // with a time or a signature, each in use for only a while
	minSingleURLs = 8 // of any form, each fetched for a single read
	briefPart     = 4 // a while is less than a quarter of the path's use
)

var (
	// timeStamp matches a Unix time in any unit, and a time of RFC 3339 or AWS.
	timeStamp  = regexp.MustCompile(`\b[12]\d{9}(\d{3}){0,3}\b|\b20\d\d-?\d\d-?\d\dT\d\d[\d:%A]*`)
	timeOrUUID = regexp.MustCompile(timeStamp.String() + `|\b[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}\b`)
)

// HasUnrepeatedURLs reports whether a forecast counts reads as failing only because their URLs have not come again.
func HasUnrepeatedURLs(c registry.Coverage) bool {
	return slices.ContainsFunc(c.Groups, func(g registry.CoverageGroup) bool {
		return Cause(g.Cause) == changingQuery || Cause(g.Cause) == changingPath
	})
}

func markUnrepeated(keys []*Key) {
	byPath := map[string][]*Key{}
	for _, k := range keys {
		if k.newest.URL && k.Cause == "" {
			path := timeOrUUID.ReplaceAllString(k.path(), " ")
			byPath[path] = append(byPath[path], k)
		}
	}
	for _, same := range byPath {
		brief, single := seriesIn(same)
		if distinct(brief, (*Key).url) >= minBriefURLs {
			mark(brief, changingQuery)
		}
		if len(single) >= minSingleURLs {
			mark(single, changingPart(single))
		}
	}
}

// seriesIn takes the keys of one path, in the order of their first reads.
func seriesIn(keys []*Key) (brief, single []*Key) {
	use := 0
	for _, k := range keys {
		use = max(use, k.last-keys[0].first)
	}
	for _, k := range keys {
		if k.hasStampedQuery() && briefPart*(k.last-k.first) < use {
			brief = append(brief, k)
		}
		if k.samples == 1 && k.wasNew {
			single = append(single, k)
		}
	}
	return brief, single
}

// changingPart names the part in which most keys of a series differ.
func changingPart(keys []*Key) Cause {
	switch half := len(keys) / 2; {
	case distinct(keys, (*Key).path) > half:
		return changingPath
	case distinct(keys, (*Key).url) > half:
		return changingQuery
	case mirror.IsPrivate(keys[0].Name):
		return changingCredential
	}
	return changingHeader
}

func mark(keys []*Key, cause Cause) {
	for _, k := range keys {
		k.Cause = cause
	}
}

func distinct(keys []*Key, part func(*Key) string) int {
	seen := map[string]bool{}
	for _, k := range keys {
		seen[part(k)] = true
	}
	return len(seen)
}

func (k *Key) url() string {
	url, _, _ := strings.Cut(k.Name, "#")
	return url
}

func (k *Key) path() string {
	path, _, _ := strings.Cut(k.url(), "?")
	return path
}

// hasStampedQuery reports whether the query has a time, or was new and may hide one in a secret or a hash.
func (k *Key) hasStampedQuery() bool {
	_, query, _ := strings.Cut(k.url(), "?")
	opaque := mirror.IsAbbreviated(query) || mirror.Shown(k.Name) != k.Name
	return timeStamp.MatchString(query) || opaque && k.wasNew
}
