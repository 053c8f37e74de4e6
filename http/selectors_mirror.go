package http

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// mirrors returns the names of the registries that are mirrors.
func (s *Server) mirrors() []string {
	return slices.DeleteFunc(slices.Clone(s.deps.RegistryNames()), func(name string) bool { return s.reader.kindOf(name) != registry.KindResponse })
}

// endsInSecret reports whether a selector's prefix ends within a secret in the URLs of a mirror.
// An answer that tells whether such a prefix matches would reveal the secret letter by letter.
func (s *Server) endsInSecret(of registry.Selector) bool {
	if mirror.BeforeOpenSecret(of.Prefix) == of.Prefix {
		return false
	}
	return slices.ContainsFunc(s.mirrors(), func(name string) bool { return of.Key.Registry == "" || of.Key.Registry == name })
}

// isURL reports whether a text is a whole URL, or begins with a path.
func isURL(text string) bool { return strings.HasPrefix(mirror.TargetOf(text), "/") }

// rooted returns the target of a URL that may lack its first slash.
func rooted(text string) string { return "/" + strings.TrimPrefix(mirror.TargetOf(text), "/") }

func urlsExpected(name string) string {
	return fmt.Sprintf("urls (--url) expected, like %q", rooted(name))
}

// takeURLs returns the selectors for the body's URLs, and for its prefixes of URLs, which
// it takes out of the body. No name of a service looks like these. They count in the body's
// registry or, without one, in each mirror that can serve them.
func (b *selectorBody) takeURLs(mirrors []string) (list []registry.Selector, err error) {
	for i, k := range b.Services {
		if in := slices.Contains(mirrors, k.Registry) || k.Registry == "" && slices.Contains(mirrors, b.Registry); in && !strings.Contains(k.Name, "#") {
			return nil, &bodyError{fmt.Sprintf("services[%d].name", i), "a mirror has no services; " + urlsExpected(k.Name)}
		}
	}
	if b.Registry != "" {
		mirrors = slices.DeleteFunc(mirrors, func(name string) bool { return name != b.Registry })
	}
	switch {
	case len(mirrors) > 0:
	case len(b.URLs) == 0:
		return nil, nil
	case b.Registry != "":
		return nil, &bodyError{"urls", fmt.Sprintf("%q is no mirror; only a registry of type http has URLs", b.Registry)}
	default:
		return nil, &bodyError{"urls", "this node has no mirror; only a registry of type http has URLs"}
	}
	add := func(field string, i int, text string, selector func(string, string) (registry.Selector, error)) {
		selectors, bad := b.selectorsOfURL(mirrors, text, selector)
		if bad != nil {
			err = cmp.Or[error](err, &bodyError{fmt.Sprintf("%s[%d]", field, i), bad.Error()})
		}
		list = append(list, selectors...)
	}
	for i, text := range b.URLs {
		add("urls", i, text, mirror.PurgeSelector)
	}
	var others []string
	for i, text := range b.Prefixes {
		if isURL(text) {
			add("prefixes", i, strings.TrimSuffix(text, "*"), mirror.PrefixSelector)
		} else {
			others = append(others, text)
		}
	}
	b.Prefixes = others
	for _, s := range list {
		b.covered = append(b.covered, coveredBy(s))
	}
	return list, err
}

// selectorsOfURL returns a selector in each of the mirrors that can serve a URL.
func (b *selectorBody) selectorsOfURL(mirrors []string, text string, selector func(string, string) (registry.Selector, error)) (list []registry.Selector, err error) {
	for _, whole := range b.serving(mirrors, text) {
		s, err := selector(whole.Key.Registry, mirror.TargetOf(text))
		if err != nil {
			return nil, err
		}
		s.Host = whole.Host
		list = append(list, s)
	}
	if len(list) == 0 {
		host, _ := mirror.HostOf(text)
		return nil, fmt.Errorf("%s is not in server_names or domains of %s; one of those hosts expected, or only the path for all of them", host, strings.Join(mirrors, " or "))
	}
	return list, nil
}

// servingAll is the default of [Deps.Serving].
func servingAll(mirrors []string, _ string) (list []registry.Selector) {
	for _, name := range mirrors {
		list = append(list, registry.Selector{Key: registry.Key{Registry: name}})
	}
	return list
}

func coveredBy(s registry.Selector) registry.CoveredURLs {
	covered := registry.CoveredURLs{Registry: s.Key.Registry, Host: s.Host}
	if url, _ := mirror.URLOf(s.Prefix); strings.HasSuffix(s.Prefix, "#") {
		covered.URL = url
	} else {
		covered.Prefix = url
	}
	return covered
}
