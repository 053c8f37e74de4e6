package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// invalidateNone is the value of Rule.Invalidate for writes that change nothing.
const invalidateNone = "none"

// A Rule applies to the requests whose path it matches.
type Rule struct {
	Path         string           `yaml:"path"`                     // a glob for the path as the client wrote it, without the query
	TTL          *time.Duration   `yaml:"ttl,omitempty"`            // of status 200; nil: as the origin says
	StaleIfError *time.Duration   `yaml:"stale_if_error,omitempty"` // counts from the end of the TTL; nil: as the origin says
	Invalidate   registry.Strings `yaml:"invalidate,omitempty"`     // prefixes that a write changes besides its URL, or none
	Pass         bool             `yaml:"pass,omitempty"`
}

// Rule returns the first rule that matches a target, or else the zero Rule.
func (o *Options) Rule(target string) Rule {
	path, _, _ := strings.Cut(target, "?")
	for i := range o.Rules {
		if registry.Match(o.Rules[i].Path, path) {
			return o.Rules[i]
		}
	}
	return Rule{}
}

func (o *Options) checkRules() error {
	var errs []error
	for i, r := range o.Rules {
		bad := func(format string, args ...any) {
			errs = append(errs, fmt.Errorf("rules[%d].%w", i, fmt.Errorf(format, args...)))
		}
		// A glob that matches the text of another one matches all that the other does.
		earlier := slices.IndexFunc(o.Rules[:i], func(e Rule) bool { return registry.Match(e.Path, r.Path) })
		switch {
		case r.Path == "" || r.Path[0] != '/' && r.Path[0] != '*':
			bad("path: %q: a glob that begins with / expected, like /schemas/*", r.Path)
		case strings.Contains(r.Path, "?"):
			bad("path: %q: a path without ? expected; rules do not see the query", r.Path)
		case CheckTarget("/"+r.Path) != nil:
			bad("path: %q matches no request: %w", r.Path, CheckTarget("/"+r.Path))
		case Encoded(r.Path) != r.Path:
			bad("path: %q: %s expected, because rules see the path percent-encoded", r.Path, Encoded(r.Path))
		case earlier >= 0:
			bad("path: %q never counts, because %q comes first and matches the same paths; put the narrower rule first", r.Path, o.Rules[earlier].Path)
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
		for _, prefix := range r.Invalidate {
			_, err := PrefixSelector(o.Name, prefix)
			switch {
			case prefix == invalidateNone && len(r.Invalidate) == 1:
			case strings.Contains(prefix, "*"):
				bad("invalidate: %q: a prefix without * expected, like /subjects", prefix)
			case err != nil:
				bad("invalidate: %q: %w; prefixes like /subjects, or only none, expected", prefix, err)
			}
		}
	}
	return errors.Join(errs...)
}
