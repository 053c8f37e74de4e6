package mirror

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// invalidateNone is the value of Rule.Invalidate for writes that change nothing.
const invalidateNone = "none"

// sibling begins a prefix in Rule.Invalidate that counts from the folder of the write's URL.
const sibling = "./"

// A Rule applies to the requests whose path it matches.
type Rule struct {
	Path         string           `yaml:"path"`                     // a glob for the path as the client wrote it, without the query
	TTL          *time.Duration   `yaml:"ttl,omitempty"`            // of status 200; nil: as the origin says
	StaleIfError *time.Duration   `yaml:"stale_if_error,omitempty"` // counts from the end of the TTL; nil: as the origin says
	Invalidate   registry.Strings `yaml:"invalidate,omitempty"`     // prefixes that a write changes besides its URL, or none
	Pass         bool             `yaml:"pass,omitempty"`

	// The JSON of rules is a part of a mirror's identity, so a key counts only where it is used.
	StatusTTL       map[string]time.Duration `yaml:"status_ttl,omitempty" json:",omitempty"`      // of the other statuses
	Immutable       bool                     `yaml:"immutable,omitempty" json:",omitempty"`       // a name never changes, so TTL yields to a digest and to the origin, and is an hour if it is nil
	IgnoreNoCache   bool                     `yaml:"ignore_no_cache,omitempty" json:",omitempty"` // clients cannot ask for a newer response
	DropCookies     registry.Strings         `yaml:"drop_cookies,omitempty" json:",omitempty"`    // globs of names, in both directions
	DropParameters  registry.Strings         `yaml:"drop_parameters,omitempty" json:",omitempty"` // globs of names
	SortParameters  bool                     `yaml:"sort_parameters,omitempty" json:",omitempty"`
	ResponseHeaders map[string]string        `yaml:"response_headers,omitempty" json:",omitempty"` // "" removes one
	ReplaceLinks    bool                     `yaml:"replace_links,omitempty" json:",omitempty"`    // see [Options.Links]
	OnlyJSON        bool                     `yaml:"only_json,omitempty" json:",omitempty"`        // ReplaceLinks spares the formats whose links no write gets back
	CachePost       bool                     `yaml:"cache_post,omitempty" json:",omitempty"`       // a POST is a read, see [Content]

	Content ContentKind `yaml:"content,omitempty" json:"-"` // [Options.WithDefaults] moves it to Options.Contents
}

// TTLOf returns how long a response with a status is fresh, and whether the rule says so whatever the origin does.
func (r *Rule) TTLOf(status int) (time.Duration, bool) {
	if status == http.StatusOK && r.TTL != nil && !r.Immutable {
		return *r.TTL, true
	}
	if len(r.StatusTTL) == 0 {
		return 0, false
	}
	ttl, ok := r.StatusTTL[strconv.Itoa(status)]
	return ttl, ok
}

// fromRoot returns a prefix of Rule.Invalidate for a write to a target.
func fromRoot(prefix, target string) string {
	name, relative := strings.CutPrefix(prefix, sibling)
	if !relative {
		return prefix
	}
	path, _, _ := strings.Cut(target, "?")
	return path[:strings.LastIndexByte(path, '/')+1] + name
}

var noRule Rule

// Rule returns the first rule that matches a target, or else the zero Rule. Nobody may change it.
func (o *Options) Rule(target string) *Rule { return o.RuleOfName(strings.TrimPrefix(target, "/")) }

// RuleOfName is [Options.Rule] for a name, which lacks the first slash of its target.
func (o *Options) RuleOfName(name string) *Rule {
	if len(o.Rules) == 0 {
		return &noRule
	}
	path := pathOfName(name)
	for i := range o.Rules {
		if matchesPath(o.Rules[i].Path, path) {
			return &o.Rules[i]
		}
	}
	return &noRule
}

// pathOfName returns what rules see of a name.
func pathOfName(name string) string {
	if end := indexEither(name, '?', '#'); end >= 0 {
		name = name[:end]
	}
	if IsAbbreviated(name) {
		name = withoutSpaces("/" + name)[1:]
	}
	return name
}

// matchesPath reports whether a rule's glob matches a path that lacks its first slash.
func matchesPath(glob, path string) bool {
	rest, hasSlash := strings.CutPrefix(strings.TrimLeft(glob, "*"), "/") // the slash is that one, or a * stands for it
	return hasSlash && registry.MatchEncodedPath(rest, path) || strings.HasPrefix(glob, "*") && registry.MatchEncodedPath(glob, path)
}

// ComesInPlaceOf reports whether a later rule has no effect on the paths that both match.
func (r Rule) ComesInPlaceOf(later Rule) bool {
	if later.SaysOnlyContent() {
		return r.Content != ""
	}
	return !r.SaysOnlyContent()
}

// placeholder matches a parameter of a route, as OpenAPI and Flask write it.
var placeholder = regexp.MustCompile(`\{[\w.:+*-]*\}|<[\w:]+>`)

func (o *Options) checkRules(rules []Rule) error {
	var errs []error
	for i, r := range rules {
		bad := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("rules[%d].%w", i, fmt.Errorf(format, args...)))
		}
		// A glob that matches the text of another one matches all that the other does.
		earlier := slices.IndexFunc(rules[:i], func(e Rule) bool { return registry.Match(e.Path, r.Path) && e.ComesInPlaceOf(r) })
		switch {
		case r.Path == "" || r.Path[0] != '/' && r.Path[0] != '*':
			bad("path: %q: a glob that begins with / expected, like /schemas/*", r.Path)
		case strings.Contains(r.Path, "?"):
			bad("path: %q: a path without ? expected; rules do not see the query", r.Path)
		case placeholder.MatchString(r.Path):
			bad("path: %q: a glob has no placeholders; %s expected", r.Path, placeholder.ReplaceAllString(r.Path, "*"))
		case CheckTarget("/"+r.Path) != nil:
			bad("path: %q matches no request: %w", r.Path, CheckTarget("/"+r.Path))
		case strings.ContainsAny(r.Path, `{}|^\`):
			bad("path: %q: a glob has no other wildcard than *; for these very characters, %s expected", r.Path, Encoded(r.Path))
		case earlier >= 0:
			bad("path: %q never counts, because %q comes first and matches the same paths; put the narrower rule first", r.Path, rules[earlier].Path)
		}
		if r.TTL != nil && *r.TTL < 0 {
			bad("ttl: %s is negative", *r.TTL)
		}
		if r.StaleIfError != nil && *r.StaleIfError < 0 {
			bad("stale_if_error: %s is negative", *r.StaleIfError)
		}
		if r.Pass && (r.TTL != nil || r.StaleIfError != nil) {
			bad("pass: nothing is stored, so ttl and stale_if_error have no effect; one of them expected")
		}
		if r.Pass && (len(r.StatusTTL) > 0 || r.IgnoreNoCache) {
			bad("pass: nothing is stored, so status_ttl and ignore_no_cache have no effect; one of them expected")
		}
		if r.Immutable && r.Pass {
			bad("pass: nothing is stored, so immutable has no effect; one of them expected")
		}
		if r.CachePost && r.Pass {
			bad("pass: nothing is stored, so cache_post has no effect; for a POST that only reads, invalidate: none expected")
		}
		said := slices.IndexFunc(rules[:i], func(e Rule) bool { return e.Content != "" && registry.Match(e.Path, r.Path) })
		switch {
		case r.Content != "" && said >= 0 && earlier < 0:
			bad("content: it never counts, because %q comes first and has that key too; put the narrower rule first", rules[said].Path)
		case r.Content != "" && !slices.Contains(contentKinds, r.Content):
			bad("content: %q: file, index, history or none expected", r.Content)
		case r.Content != "" && r.Pass:
			bad("pass: nothing is stored, so content has no effect; one of them expected")
		}
		r.checkStatusTTL(bad)
		r.checkRewrites(bad)
		for _, prefix := range r.Invalidate {
			_, err := PrefixSelector(o.Name, fromRoot(prefix, "/"))
			switch {
			case prefix == invalidateNone && len(r.Invalidate) == 1:
			case strings.Contains(prefix, "*"):
				bad("invalidate: %q: a prefix without * expected, like /subjects", prefix)
			case err != nil:
				bad("invalidate: %q: %w; prefixes like /subjects or ./versions, or only none, expected", prefix, err)
			}
		}
	}
	return errors.Join(errs...)
}

func (r *Rule) checkStatusTTL(bad func(format string, args ...any)) {
	for _, key := range slices.Sorted(maps.Keys(r.StatusTTL)) {
		switch status, _ := strconv.Atoi(key); {
		case status < http.StatusOK || status > 599 || len(key) != len("404"):
			bad("status_ttl: %q: a status from 201 to 599 expected, like 404", key)
		case status == http.StatusOK:
			bad("status_ttl: 200: the key ttl is for this status")
		case status == http.StatusPartialContent || status == http.StatusNotModified:
			bad("status_ttl: %s is no whole response, and is never stored; leave it out", key)
		case r.StatusTTL[key] < 0:
			bad("status_ttl: %s: %s is negative", key, r.StatusTTL[key])
		}
	}
}
