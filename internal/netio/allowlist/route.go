package allowlist

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A route limits a grant to one method, and to one path or to the paths with one
// prefix.
type route struct {
	method string // "": the grant has no such limit
	path   string // escaped, as it is sent
	prefix bool
}

var methods = []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete, http.MethodOptions}

// overrides are headers from which some servers take the method or the path.
var overrides = []string{"x-http-method", "x-http-method-override", "x-method-override", "x-original-url", "x-rewrite-url"}

// parseRoute is [Parse] for an entry that may have a method and a path, as in
// "GET http://docker/containers/json".
func parseRoute(text string) (Grant, error) {
	fields := strings.Fields(text)
	if len(fields) < 2 || strings.Contains(fields[0], "://") || !strings.Contains(fields[1], "://") {
		g, err := Parse(text)
		if err != nil && len(fields) > 0 {
			if u, _ := url.Parse(fields[0]); u != nil && u.Host != "" && len(u.Path) > 1 {
				err = fmt.Errorf(`%w; a path needs a method, as in "GET https://registry.example.com/v1/*"`, err)
			}
		}
		return g, err
	}
	scheme, rest, _ := strings.Cut(fields[1], "://")
	host, path, hasPath := strings.Cut(rest, "/")
	g, err := Parse(strings.Join(append([]string{scheme + "://" + host}, fields[2:]...), " "))
	if err != nil {
		return g, err
	}
	if !slices.Contains(methods, fields[0]) {
		return g, fmt.Errorf("%q: one of the methods %s expected", fields[0], strings.Join(methods, ", "))
	}
	path, prefix := strings.CutSuffix("/"+path, "*")
	u, err := url.ParseRequestURI(path)
	if !hasPath || err != nil || strings.ContainsAny(path, "*?#") || !unambiguous(u.EscapedPath()) {
		return g, fmt.Errorf("%s %s://%s: a plain path without a query expected, as in /v1/services, or with a * at its end, as in /v1/*", fields[0], scheme, host)
	}
	g.text, g.route = fields[0]+" "+fields[1], route{fields[0], u.EscapedPath(), prefix}
	return g, nil
}

// AllowRoute returns a [Denial] if entries of the operator limit the request's origin
// to methods and paths, and none of them matches. It comes after [Rules.AllowRequest].
// The query and the body are not checked.
func (r *Rules) AllowRoute(req *http.Request) error {
	if !r.routed {
		return nil
	}
	host, port, path := hostOf(req.URL), portOf(req.URL), req.URL.EscapedPath()
	if path == "" {
		path = "/"
	}
	var entries []string
	matches := false
	for i := range r.granted {
		if g := &r.granted[i]; g.route.method != "" && g.reaches(host, port) {
			entries = append(entries, g.text)
			if g.scheme == req.URL.Scheme && g.route.matches(req.Method, path) {
				matches = true
				g.used.Store(true)
			}
		}
	}
	// The denials leave out the request's path, which may contain a secret.
	switch {
	case len(entries) == 0:
		return nil
	case !matches:
		return Denial(fmt.Sprintf("this %s request to %s has a method or a path that the operator does not allow: allow has only %q", req.Method, Of(req.URL), entries))
	case !unambiguous(path):
		return Denial(fmt.Sprintf("allow limits the paths of %s, so a path must have no dot segment, empty segment, semicolon, backslash or escaped separator", Of(req.URL)))
	}
	for name := range req.Header {
		if slices.Contains(overrides, strings.ReplaceAll(strings.ToLower(name), "_", "-")) {
			return Denial(fmt.Sprintf("allow limits the methods and paths of %s, so a request must not have the header %s", Of(req.URL), name))
		}
	}
	return nil
}

func (r route) matches(method, path string) bool {
	return method == r.method && (path == r.path || r.prefix && strings.HasPrefix(path, r.path))
}

// unambiguous reports whether an escaped path has the same segments for every server,
// however often that decodes or cleans it.
func unambiguous(path string) bool {
	segments := strings.Split(path, "/")[1:]
	for i, escaped := range segments {
		if escaped == "" && i == len(segments)-1 {
			break
		}
		segment, err := url.PathUnescape(escaped)
		if err != nil || strings.Trim(segment, ". ") == "" || strings.ContainsAny(segment, `/\;%?#`) ||
			!utf8.ValidString(segment) || strings.ContainsFunc(segment, unicode.IsControl) {
			return false
		}
	}
	return true
}
