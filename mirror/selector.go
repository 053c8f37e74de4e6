package mirror

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// ErrTooLong says that a selector is longer than any name, so nothing of it is stored.
var ErrTooLong = fmt.Errorf("nothing is stored for a path of more than %d bytes", registry.MaxName)

// URLSelector returns the selector for all variants and credentials of one target.
// It is a prefix, because a tag would void every fetch of the registry. An empty
// name of the registry means all registries.
func URLSelector(registryName, target string) (registry.Selector, error) {
	target = WithoutSingleDots(target)
	if err := CheckTarget(target); err != nil {
		return registry.Selector{}, err
	}
	return selectorOf(registryName, Encoded(target)[1:]+"#")
}

// PrefixSelector returns the selector for all targets that begin with a prefix. The
// prefix "/" needs the name of the registry.
func PrefixSelector(registryName, prefix string) (registry.Selector, error) {
	prefix = WithoutSingleDots(prefix)
	// A prefix may end in the middle of a segment, as /. does.
	if err := CheckTarget(prefix + "00"); err != nil {
		return registry.Selector{}, err
	}
	return selectorOf(registryName, Encoded(prefix)[1:])
}

// PurgeSelector returns the selector for a target that a person has written: a prefix if
// it ends with *, and otherwise one URL. Of a URL from [URLOf] that hides a part,
// it is the prefix before that part.
func PurgeSelector(registryName, target string) (registry.Selector, error) {
	if prefix, _, ok := strings.Cut(target, hidden); ok {
		return PrefixSelector(registryName, prefix)
	}
	if prefix, ok := strings.CutSuffix(target, "*"); ok {
		return PrefixSelector(registryName, prefix)
	}
	return URLSelector(registryName, target)
}

func selectorOf(registryName, prefix string) (registry.Selector, error) {
	if len(prefix) > registry.MaxName && strings.Contains(prefix, "?") { // a rule may sort the query, so this covers all long ones
		prefix = OtherPrefix(strings.TrimSuffix(prefix, "#"))
	}
	if len(prefix) > registry.MaxName {
		return registry.Selector{}, ErrTooLong
	}
	return registry.Selector{Key: registry.Key{Registry: registryName}, Prefix: prefix}, nil
}

// TargetOf returns the target of a URL of a mirror as it is written, or else the
// text itself.
func TargetOf(address string) string {
	scheme, rest, ok := strings.Cut(address, "://")
	if !ok || !strings.EqualFold(scheme, "http") && !strings.EqualFold(scheme, "https") {
		return address
	}
	at := strings.IndexAny(rest, "/?#")
	if at < 0 {
		return "/"
	}
	return "/" + strings.TrimPrefix(rest[at:], "/")
}

// Changed returns what a successful write to a target invalidates: its URL, the
// prefixes of its rule, and the URLs of this mirror that the response's Location and
// Content-Location name. host is the client's header Host.
func (o *Options) Changed(target, host string, response http.Header) []registry.Selector {
	if slices.Contains(o.Rule(target).Invalidate, invalidateNone) {
		return nil
	}
	list := o.selectorsOf(target)
	for _, header := range []string{"Location", "Content-Location"} {
		if link := response.Get(header); link != "" {
			list = append(list, o.selectorsOf(o.Resolve(target, host, link))...)
		}
	}
	return Distinct(append(list, o.selectorsOfRule(target)...))
}

// ChangedTree returns what a write invalidates that removes or replaces a target with all URLs below it,
// and the prefixes of the target's rule. A collection's URL may be written with or without its last slash.
func (o *Options) ChangedTree(target string) []registry.Selector {
	path, _, _ := strings.Cut(target, "?")
	path = strings.TrimSuffix(path, "/")
	list := slices.Concat(o.selectorsOf(target), o.selectorsOf(path), o.selectorsOfRule(target))
	if below, err := PrefixSelector(o.Name, path+"/"); err == nil {
		list = append(list, below)
	}
	return list
}

// Distinct returns the first of all equal selectors, in their order.
func Distinct(selectors []registry.Selector) (list []registry.Selector) {
	for _, s := range selectors {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}

// selectorsOfRule returns the prefixes that the rule of a target invalidates.
func (o *Options) selectorsOfRule(target string) (list []registry.Selector) {
	for _, prefix := range o.Rule(target).Invalidate {
		if prefix == invalidateNone {
			return nil
		}
		if s, err := PrefixSelector(o.Name, fromRoot(prefix, target)); err == nil {
			list = append(list, s)
		}
	}
	return list
}

// selectorsOf returns selectors that cover a target.
func (o *Options) selectorsOf(target string) []registry.Selector {
	exact, err := URLSelector(o.Name, target)
	if err != nil { // nothing is stored for a URL that has no selector
		return nil
	}
	// A site's scripts load the data of a page from its path with a query.
	// Any parameter of a path that passes may be a secret, and a handler may still store responses there.
	if path, _, asks := strings.Cut(strings.TrimSuffix(exact.Prefix, "#"), "?"); o.Website || asks && o.Rule("/"+path).Pass {
		return []registry.Selector{{Key: exact.Key, Prefix: path + "?"}, {Key: exact.Key, Prefix: path + "#"}}
	}
	stored, _ := o.Respelled(exact) // the cache cannot respell a URL that lacks its secrets
	return []registry.Selector{exact, stored}
}

// PassesAll reports whether a selector lies within one path, and the rule of that path has pass.
func (o *Options) PassesAll(s registry.Selector) bool {
	return s.Key.Registry == o.Name && strings.ContainsAny(s.Prefix, "?#") && o.RuleOfName(s.Prefix).Pass
}

// Resolve returns the target that a link means, or "" if the link leads elsewhere. The link is in
// a write to another target, or in its response. host is the client's header Host.
func (o *Options) Resolve(target, host, link string) string {
	from, err := url.ParseRequestURI(target)
	if err != nil {
		return ""
	}
	to, err := from.Parse(link)
	if err != nil {
		return ""
	}
	origin, _ := url.Parse(o.Address) // it is valid
	configured, _ := o.configured("Host")
	fromOriginsRoot := strings.HasPrefix(link, "/")
	if to.Host != "" {
		fromOriginsRoot = SameHost(to.Host, origin.Host) || SameHost(to.Host, configured)
	}
	if fromOriginsRoot {
		if below, ok := strings.CutPrefix(to.RequestURI(), origin.EscapedPath()+"/"); ok {
			return "/" + below
		}
		if below, ok := strings.CutPrefix(Normal(to.RequestURI()), Normal(origin.EscapedPath())+"/"); ok {
			return "/" + below
		}
	}
	if to.Host == "" || SameHost(to.Host, host) {
		return to.RequestURI()
	}
	return ""
}
