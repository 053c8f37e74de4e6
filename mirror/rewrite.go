package mirror

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/registry"
)

// Target returns a target with the parameters that the rule leaves, in the rule's order. Those
// with the same name keep theirs. It allocates only if the target changes.
func (r *Rule) Target(target string) string {
	if len(r.DropParameters) == 0 && !r.SortParameters {
		return target
	}
	path, query, asks := strings.Cut(target, "?")
	if !asks || !r.changesQuery(query) {
		return target
	}
	pairs := slices.DeleteFunc(strings.Split(query, "&"), func(pair string) bool { return drops(r.DropParameters, pair) })
	if r.SortParameters {
		slices.SortStableFunc(pairs, func(a, b string) int { return strings.Compare(keyOf(a), keyOf(b)) })
	}
	if len(pairs) == 0 {
		return path
	}
	return path + "?" + strings.Join(pairs, "&")
}

func (r *Rule) changesQuery(query string) bool {
	last := ""
	for pair := range strings.SplitSeq(query, "&") {
		if drops(r.DropParameters, pair) || r.SortParameters && keyOf(pair) < last {
			return true
		}
		last = keyOf(pair)
	}
	return false
}

// Respelled returns the selector under which a rule has stored the URL of a selector from
// [URLSelector]. It returns false if that is the same, or the selector is no URL.
func (o *Options) Respelled(s registry.Selector) (registry.Selector, bool) {
	name, isURL := strings.CutSuffix(s.Prefix, "#")
	if !isURL || s.Key.Registry != "" && s.Key.Registry != o.Name {
		return s, false
	}
	stored := o.Rule("/" + name).Target("/" + name)[1:]
	return registry.Selector{Key: s.Key, Prefix: stored + "#", Host: s.Host}, stored != name
}

// Cookies returns the headers of a request without the cookies that the rule drops. It changes h.
func (r *Rule) Cookies(h Fields) Fields {
	if len(r.DropCookies) == 0 {
		return h
	}
	kept := h[:0]
	for _, f := range h {
		if f.Name == "Cookie" {
			if f.Value = r.keptCookies(f.Value); f.Value == "" {
				continue
			}
		}
		kept = append(kept, f)
	}
	return kept
}

func (r *Rule) keptCookies(line string) string {
	var kept []string
	for pair := range strings.SplitSeq(line, ";") {
		if pair = strings.TrimSpace(pair); pair != "" && !drops(r.DropCookies, pair) {
			kept = append(kept, pair)
		}
	}
	return strings.Join(kept, "; ")
}

// ChangesResponses reports whether [Rule.DropSetCookies] or [Rule.ReplaceHeaders] can have an effect.
func (r *Rule) ChangesResponses() bool { return len(r.DropCookies)+len(r.ResponseHeaders) > 0 }

// DropSetCookies removes from a response the cookies that the rule drops.
func (r *Rule) DropSetCookies(response http.Header) {
	if len(r.DropCookies) == 0 {
		return
	}
	response["Set-Cookie"] = slices.DeleteFunc(response["Set-Cookie"], func(line string) bool { return drops(r.DropCookies, line) })
	if len(response["Set-Cookie"]) == 0 {
		delete(response, "Set-Cookie")
	}
}

// ReplaceHeaders removes from a response the headers that the rule sets or removes, and
// returns those that it sets, or nil.
func (r *Rule) ReplaceHeaders(response http.Header) (set http.Header) {
	for name, value := range r.ResponseHeaders {
		if response.Del(name); value == "" {
			continue
		}
		if set == nil {
			set = http.Header{}
		}
		set.Set(name, value)
	}
	return set
}

// ReplaceFields is [Rule.ReplaceHeaders] for the fields of a [Head], which it changes. set is sorted.
func (r *Rule) ReplaceFields(response Fields) (set, kept Fields) {
	for key, value := range r.ResponseHeaders {
		name := http.CanonicalHeaderKey(key)
		response = slices.DeleteFunc(response, func(f Field) bool { return f.Name == name })
		if value != "" {
			set = append(set, Field{Name: name, Value: value})
		}
	}
	set.Sort()
	return set, response
}

// drops reports whether a glob matches the name of a pair such as a=1.
func drops(globs []string, pair string) bool {
	return len(globs) > 0 && registry.MatchAny(globs, keyOf(pair))
}

// isGlobOfNames reports whether a glob can match the name of a cookie or a parameter.
func isGlobOfNames(glob string) bool {
	isSwitch := glob == "true" || glob == "false"
	return glob != "" && !isSwitch && !strings.ContainsAny(glob, "=&;, ")
}

func keyOf(pair string) string {
	key, _, _ := strings.Cut(pair, "=")
	return key
}

// ofMirror are the response headers that the mirror writes, or needs unchanged to answer conditions and ranges.
var ofMirror = []string{"Age", "Cache-Status", "Content-Encoding", "Content-Length", "Content-Range", "Date", "Etag", "Last-Modified"}

func (r *Rule) checkRewrites(bad func(format string, args ...any)) {
	checkGlobs := func(key string, globs []string) {
		for _, glob := range globs {
			if !isGlobOfNames(glob) {
				bad(`%s: %q: globs of names expected, like [utm_*, gclid], or "*" for all`, key, glob)
			}
		}
	}
	checkGlobs("drop_cookies", r.DropCookies)
	checkGlobs("drop_parameters", r.DropParameters)
	var seen []string
	for _, key := range slices.Sorted(maps.Keys(r.ResponseHeaders)) {
		name, value := http.CanonicalHeaderKey(key), r.ResponseHeaders[key]
		switch {
		case !httpguts.ValidHeaderFieldName(name):
			bad("response_headers: %q: the name of a header expected, like Cache-Control", key)
		case !httpguts.ValidHeaderFieldValue(value):
			bad("response_headers: %s: a value without control characters expected", key)
		case name == "Set-Cookie":
			bad("response_headers: %s would give all clients the same cookie; to remove cookies, use drop_cookies", key)
		case IsHopByHop(name) || slices.Contains(ofMirror, name):
			bad("response_headers: %s is handled by the mirror itself; leave it out", key)
		case slices.Contains(seen, name):
			bad("response_headers: %s is there twice; one value expected", name)
		}
		seen = append(seen, name)
	}
}
