package mirror

import (
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// Operators think in URLs, and the cache in names. Commands and the dashboard get from one to the other only here.

// URLOf returns the URL in a name or in a prefix of names, and what else the name has of the request. It hides
// what [Shown] hides, and the digest of an abbreviated query. [PurgeSelector] takes the URL, and covers the name.
func URLOf(name string) (target, variant string) {
	target, variant, _ = strings.Cut("/"+Shown(name), "#")
	if path, _, abbreviated := strings.Cut(target, "? "); abbreviated {
		target = path + "?" + hidden
	}
	return strings.ReplaceAll(target, " /", "/"), variant
}

// Spellings returns the prefixes under which the usual spellings of a prefix of names are stored: as it
// is, with escapes in upper and in lower case, and abbreviated.
func Spellings(prefix string) (list []string) {
	normal := Normal(prefix)
	lower := []byte(normal)
	for i, c := range lower {
		if c == '%' {
			digits := lower[i+1 : min(i+len("%00"), len(lower))]
			copy(digits, strings.ToLower(string(digits)))
		}
	}
	for _, one := range []string{prefix, normal, string(lower)} {
		list = append(list, one, OtherPrefix(one))
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Searchable returns a URL, or a part of one, in the form in which a search compares them: without
// scheme and host, decoded, and in lower case.
func Searchable(text string) string {
	text = TargetOf(text)
	if strings.Contains(text, "%") {
		decoded := make([]byte, 0, len(text))
		for text != "" {
			var octet byte
			octet, _, text = registry.CutOctet(text)
			decoded = append(decoded, octet)
		}
		text = string(decoded)
	}
	return strings.ToLower(text)
}

// HintAtHandlers names those of the plugins that answer a URL on one of some mirrors, because
// clients then may not get the entry of that URL. It returns "" if there is none.
func HintAtHandlers(plugins []registry.PluginStatus, mirrors []string, target string) string {
	parsed, err := url.ParseRequestURI(Encoded(TargetOf(target)))
	if err != nil {
		return ""
	}
	var names []string
	for _, p := range plugins {
		ofMirror := slices.ContainsFunc(mirrors, func(name string) bool { return registry.MatchAny(p.Registries, name) })
		if p.Kind == "handler" && ofMirror && registry.MatchAnyPath(p.Services, strings.TrimLeft(parsed.Path, "/")) {
			names = append(names, p.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "a handler answers this URL (" + strings.Join(names, ", ") + "); its result depends on the URLs that it fetches, so explain or invalidate those"
}
