package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// IgnoresCookies reports whether none of a request's cookies counts, so that the origin can answer
// it as if it had none. It does not allocate.
func (o *Options) IgnoresCookies(h Fields) bool {
	if len(o.IgnoreCookies) == 0 && len(o.SessionCookies) == 0 {
		return false
	}
	return !slices.ContainsFunc(h, func(f Field) bool { return f.Name == "Cookie" && o.hasCountingCookie(f.Value) })
}

func (o *Options) hasCountingCookie(line string) bool {
	for pair := range strings.SplitSeq(line, ";") {
		name := strings.TrimSpace(keyOf(pair))
		switch {
		case strings.TrimSpace(pair) == "":
		case len(o.SessionCookies) > 0:
			if matchesCookie(o.SessionCookies, name) {
				return true
			}
		case !matchesCookie(o.IgnoreCookies, name):
			return true
		}
	}
	return false
}

// ReplacesCookie reports whether a line of Set-Cookie names one of the cookies in some lines of Cookie.
// A request does not tell the domains and paths of its cookies, so the name decides.
func ReplacesCookie(setCookie string, lines []string) bool {
	set, _, _ := strings.Cut(setCookie, ";")
	for _, line := range lines {
		for pair := range strings.SplitSeq(line, ";") {
			if strings.TrimSpace(pair) != "" && cookieName(pair) == cookieName(set) {
				return true
			}
		}
	}
	return false
}

// cookieName returns "" for a pair without =, as browsers do.
func cookieName(pair string) string {
	name, _, hasName := strings.Cut(pair, "=")
	if !hasName {
		return ""
	}
	return strings.TrimSpace(name)
}

// matchesCookie reports whether any glob matches. A profile has dozens, most of which their first bytes rule out.
func matchesCookie(globs []string, name string) bool {
	for _, glob := range globs {
		same := 0
		for same < len(glob) && same < len(name) && glob[same] == name[same] && glob[same] != '*' {
			same++
		}
		differs := same < len(glob) && glob[same] != '*' && glob[same] != '?'
		if !differs && registry.Match(glob[same:], name[same:]) {
			return true
		}
	}
	return false
}

func (o *Options) checkCookies() error {
	var errs []error
	check := func(key string, globs []string, example string) {
		for _, glob := range globs {
			if !isGlobOfNames(glob) {
				errs = append(errs, fmt.Errorf("%s: %q: globs of names expected, like %s", key, glob, example))
			}
		}
	}
	check("ignore_cookies", o.IgnoreCookies, "[_ga, _ga_*]")
	check("session_cookies", o.SessionCookies, "[sessionid, wordpress_logged_in_*]")
	return errors.Join(errs...)
}
