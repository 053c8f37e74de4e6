package mirror

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// An Arrival is a request that its rule has not changed yet.
type Arrival struct {
	Target string
	Fields Fields
	Rule   *Rule

	Namespace string // the escaped parameter ns that has chosen the mirror
}

// Patterns returns the options that select among requests.
func (o *Options) Patterns() (patterns unmatched.Patterns[Arrival]) {
	at := "registries." + o.Name + "."
	for i := range o.Rules {
		patterns = append(patterns, o.Rules[i].patterns(fmt.Sprintf("%srules[%d].", at, i))...)
	}
	for _, name := range o.Vary {
		if !slices.Contains(Defaults().Vary, name) {
			patterns.Add(at+"vary", name, func(a Arrival) bool { return a.hasHeader(name) })
		}
	}
	for _, glob := range o.Forward {
		patterns.Add(at+"forward", glob, func(a Arrival) bool { return a.hasHeader(glob) })
	}
	for _, glob := range o.SessionCookies {
		patterns.Add(at+"session_cookies", glob, func(a Arrival) bool { return a.hasCookie(glob) })
	}
	for _, name := range o.ServerNames {
		host := WithoutUsualPort(name)
		escaped := url.QueryEscape(host)
		patterns.Add(at+"server_names", name, func(a Arrival) bool { return a.names(host) || a.names(escaped) })
	}
	return patterns
}

// HostPatterns returns the second hosts, which select among the URLs that the node asks for.
func (o *Options) HostPatterns() (patterns unmatched.Patterns[*url.URL]) {
	for _, address := range o.Hosts {
		patterns.Add("registries."+o.Name+".hosts", address, ParseHosts([]string{address}).Have)
	}
	return patterns
}

func (r *Rule) patterns(at string) (patterns unmatched.Patterns[Arrival]) {
	if r.Path != "/*" { // a rule for all paths, such as the one that the key ttl adds, cannot be misspelled
		path := patterns.Add(at+"path", r.Path, func(a Arrival) bool { return a.Rule == r })
		switch {
		case strings.Contains(r.Path, "/:"):
			path.Hint = "a glob has no placeholders; * stands for any characters"
		case !strings.Contains(r.Path, "*"):
			path.Hint = fmt.Sprintf("it is one path; %s/* matches those below it", strings.TrimSuffix(r.Path, "/"))
		}
	}
	for _, glob := range r.DropParameters {
		patterns.Add(at+"drop_parameters", glob, func(a Arrival) bool { return a.Rule == r && a.hasParameter(glob) })
	}
	for _, glob := range r.DropCookies {
		cookie := patterns.Add(at+"drop_cookies", glob, func(a Arrival) bool { return a.Rule == r && a.hasCookie(glob) })
		cookie.Hint = "no client has sent it; it may still be dropped from responses"
	}
	return patterns
}

// names reports whether a request names a host. A host without a port stands for each port.
func (a Arrival) names(host string) bool {
	isHost := func(sent string) bool {
		const escapedColon = "%3A"
		if len(sent) < len(host) || !strings.EqualFold(sent[:len(host)], host) {
			return false
		}
		port := sent[len(host):]
		return port == "" || port[0] == ':' || strings.HasPrefix(port, escapedColon)
	}
	return isHost(a.Namespace) || slices.ContainsFunc(a.Fields, func(f Field) bool { return f.Name == "Host" && isHost(f.Value) })
}

func (a Arrival) hasHeader(glob string) bool {
	if !strings.Contains(glob, "*") { // each request tries the names that no client sends
		return slices.ContainsFunc(a.Fields, func(f Field) bool { return len(f.Name) == len(glob) && strings.EqualFold(f.Name, glob) })
	}
	return slices.ContainsFunc(a.Fields, func(f Field) bool { return matchFold(glob, f.Name) })
}

func (a Arrival) hasParameter(glob string) bool {
	_, query, ok := strings.Cut(a.Target, "?")
	return ok && hasPair(query, "&", glob)
}

func (a Arrival) hasCookie(glob string) bool {
	return slices.ContainsFunc(a.Fields, func(f Field) bool { return f.Name == "Cookie" && hasPair(f.Value, ";", glob) })
}

func hasPair(pairs, separator, glob string) bool {
	for pair := range strings.SplitSeq(pairs, separator) {
		if registry.Match(glob, keyOf(strings.TrimSpace(pair))) {
			return true
		}
	}
	return false
}
