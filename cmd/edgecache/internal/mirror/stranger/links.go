package stranger

import (
	"io"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Links say where a public page leads. They take eight bytes for each link.
type Links struct {
	digests  []uint64 // sorted
	Redirect *url.URL // nil: the response is a page
}

// LinksOf reads the HTML of a target. A page that breaks off has the links before that.
func LinksOf(target string, page io.Reader) *Links {
	links := new(Links)
	base, err := url.ParseRequestURI(target)
	if err != nil {
		return links
	}
	for z := html.NewTokenizer(page); z.Next() != html.ErrorToken; {
		tag, more := z.TagName()
		for more {
			var key, value []byte
			if key, value, more = z.TagAttr(); string(key) != "href" && string(key) != "src" {
				continue
			}
			switch to, err := base.Parse(strings.TrimSpace(string(value))); {
			case err != nil:
			case string(tag) == "base":
				base = to
			default:
				links.digests = append(links.digests, digestOfLink(to.Host, to.RequestURI()))
			}
		}
	}
	slices.Sort(links.digests)
	links.digests = slices.Clone(slices.Compact(links.digests))
	return links
}

// LinksOfRedirect returns those of a target that redirects to a location.
func LinksOfRedirect(target, location string) *Links {
	base, err := url.ParseRequestURI(target)
	if err != nil {
		return new(Links)
	}
	to, _ := base.Parse(location) // nil leads nowhere
	return &Links{Redirect: to}
}

// has reports whether the page links to a target of a site. l may be nil.
func (l *Links) has(site Hosts, target string) bool {
	return l != nil && slices.ContainsFunc(append(Hosts{""}, site...), func(host string) bool {
		_, found := slices.BinarySearch(l.digests, digestOfLink(host, target))
		return found
	})
}

// digestOfLink ignores percent-encoding, since browsers and net/url encode different characters.
func digestOfLink(host, target string) uint64 {
	if plain, err := url.PathUnescape(target); err == nil {
		target = plain
	}
	return digest(strings.ToLower(host) + " " + target)
}

// Hosts are the names under which a visitor may know a site.
type Hosts []string

// TargetOf returns the target of a URL on the site, or "". to may be nil.
func (site Hosts) TargetOf(to *url.URL) string {
	if to == nil || to.Opaque != "" {
		return ""
	}
	if to.Host != "" && !slices.ContainsFunc(site, func(host string) bool { return strings.EqualFold(host, to.Host) }) {
		return ""
	}
	return to.RequestURI()
}

// isLinked reports whether the public pages lead to the URL of a view: the front page, or the page from which the visitor has come.
// Any crawler would follow such a link too. The stranger fetches the front page for that, also behind one redirect.
func (s *Stranger) isLinked(v *View) bool {
	const maxPages = 2
	for target, pages := "/", 0; target != ""; pages++ {
		if target == v.Target {
			return true
		}
		front := v.Site.Page(target)
		if front == nil || pages == maxPages {
			break
		}
		s.renew(front)
		links := v.Site.Links(target)
		if links.has(v.Hosts, v.Target) {
			return true
		}
		if target = ""; links != nil {
			target = v.Hosts.TargetOf(links.Redirect)
		}
	}
	if v.Referer == "" {
		return false
	}
	return v.Site.Links(v.Referer).has(v.Hosts, v.Target) || v.Site.SharedLinks(v.Referer).has(v.Hosts, v.Target)
}
