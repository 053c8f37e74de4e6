package stranger

import (
	"io"
	"iter"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"github.com/edgecache/edgecache/mirror"
)

// agent is the stranger's name in robots.txt, in a meta tag and in X-Robots-Tag.
const agent = "edgecache"

// Links say what a public copy names. They take eight bytes for each link.
type Links struct {
	followed []uint64 // sorted; a crawler may follow these
	embedded []uint64 // sorted; a browser loads these with the page, whatever it says to crawlers
	redirect *url.URL // nil: none that a crawler may follow

	// Only a guide has these.
	robots   *robots
	sitemaps []*url.URL // those to which an index leads
}

// LinksOf reads the response for a target. A body that breaks off has the links before that.
func LinksOf(target string, status int, h http.Header, body io.Reader) *Links {
	base, err := url.ParseRequestURI(target)
	r := &linkReader{Links: new(Links), base: base, nofollow: slices.ContainsFunc(h["X-Robots-Tag"], saysNofollow)}
	switch {
	case err != nil:
	case mirror.IsRedirect(status):
		r.redirect = r.add(&r.followed, h.Get("Location"))
	case mirror.IsPage(h):
		r.readPage(body)
	case mirror.MediaType(h) == "text/css":
		style, _ := io.ReadAll(body) // a part has links too
		r.readStyle(string(style))
	}
	if r.nofollow {
		r.followed, r.redirect = nil, nil
	}
	return r.sorted()
}

func (l *Links) sorted() *Links {
	for _, list := range []*[]uint64{&l.followed, &l.embedded} {
		slices.Sort(*list)
		*list = slices.Clone(slices.Compact(*list))
	}
	return l
}

// names reports whether the links lead to the URL of a view. A page is no part of another, so only a link leads to it.
func (l *Links) names(v *View) bool {
	for link := range v.Hosts.spellings(v.Target) {
		_, followed := slices.BinarySearch(l.followed, link)
		_, embedded := slices.BinarySearch(l.embedded, link)
		if followed || embedded && v.Kind != Page {
			return true
		}
	}
	return false
}

// A linkReader collects the links of one response.
type linkReader struct {
	*Links
	base     *url.URL
	nofollow bool // the response says so of all its links
}

// add returns nil if the link is no URL.
func (r *linkReader) add(list *[]uint64, link string) *url.URL {
	to, err := r.base.Parse(strings.TrimSpace(link))
	if err != nil || to.Opaque != "" || link == "" {
		return nil
	}
	*list = append(*list, digestOfLink(to.Host, to.RequestURI()))
	return to
}

func (r *linkReader) readPage(page io.Reader) {
	for z := html.NewTokenizer(page); z.Next() != html.ErrorToken; {
		switch tag := z.Token(); {
		case tag.Type != html.StartTagToken && tag.Type != html.SelfClosingTagToken:
		case tag.Data == "style" && z.Next() == html.TextToken:
			r.readStyle(string(z.Text()))
		default:
			r.readTag(tag)
		}
	}
}

func (r *linkReader) readTag(tag html.Token) {
	get := func(key string) string {
		if at := slices.IndexFunc(tag.Attr, func(a html.Attribute) bool { return a.Key == key }); at >= 0 {
			return strings.ToLower(tag.Attr[at].Val)
		}
		return ""
	}
	rel := strings.Fields(get("rel"))
	isRel := func(kinds ...string) bool {
		return slices.ContainsFunc(rel, func(kind string) bool { return slices.Contains(kinds, kind) })
	}
	if name := get("name"); tag.Data == "meta" && (name == "robots" || name == agent) {
		r.nofollow = r.nofollow || saysNofollow(get("content"))
	}
	for _, a := range tag.Attr {
		switch key := strings.TrimPrefix(a.Key, "data-"); { // scripts that load images lazily use that prefix
		case isRel("nofollow", "ugc", "sponsored"):
		case a.Key == "href" && tag.Data == "base":
			if to, err := r.base.Parse(strings.TrimSpace(a.Val)); err == nil {
				r.base = to
			}
		case a.Key == "href" && (tag.Data == "a" || tag.Data == "area" || tag.Data == "link" && !isRel(embeddingRels...)):
			r.add(&r.followed, a.Val)
		case a.Key == "src" && (tag.Data == "iframe" || tag.Data == "frame" || tag.Data == "turbo-frame"):
			r.add(&r.followed, a.Val)
		case a.Key == "href", a.Key == "xlink:href", key == "src", key == "poster", a.Key == "data" && tag.Data == "object":
			r.add(&r.embedded, a.Val)
		case key == "srcset", key == "imagesrcset":
			for _, candidate := range ofSrcset.FindAllStringSubmatch(a.Val, -1) {
				r.add(&r.embedded, candidate[1])
			}
		case a.Key == "style":
			r.readStyle(a.Val)
		}
	}
}

var (
	embeddingRels = strings.Fields("stylesheet icon apple-touch-icon mask-icon manifest preload modulepreload")
	// A URL in a srcset may have commas, but not at its end.
	ofSrcset = regexp.MustCompile(`([^\s,](?:\S*[^\s,])?)(?:,|\s[^,]*|$)`)
	ofStyle  = regexp.MustCompile(`(?i)(?:url\(|@import|image-set\()\s*(?:"([^"]*)"|'([^']*)')|url\(\s*([^\s)]+)`)
)

func (r *linkReader) readStyle(style string) {
	for _, found := range ofStyle.FindAllStringSubmatch(style, -1) {
		r.add(&r.embedded, found[1]+found[2]+found[3])
	}
}

// saysNofollow reads a meta tag's content or a line of X-Robots-Tag, which may begin with the name of one crawler.
func saysNofollow(rules string) bool {
	rules = strings.ToLower(rules)
	if name, rest, named := strings.Cut(rules, ":"); named && !strings.ContainsAny(name, ", ") && !slices.Contains(rulesWithValues, name) {
		if rules = rest; name != agent {
			return false
		}
	}
	return strings.Contains(rules, "nofollow") || slices.Contains(strings.Split(strings.ReplaceAll(rules, " ", ""), ","), "none")
}

var rulesWithValues = strings.Fields("max-snippet max-image-preview max-video-preview unavailable_after")

// digestOfLink ignores percent-encoding, since browsers and net/url encode different characters.
func digestOfLink(host, target string) uint64 {
	if plain, err := url.PathUnescape(target); err == nil {
		target = plain
	}
	return digest(normalHost(host) + " " + target)
}

func normalHost(host string) string { return mirror.WithoutUsualPort(strings.ToLower(host)) }

// Hosts are the names under which a visitor may know a site.
type Hosts []string

// TargetOf returns the target of a URL on the site, or "". to may be nil.
func (site Hosts) TargetOf(to *url.URL) string {
	if to == nil || to.Opaque != "" {
		return ""
	}
	if to.Host != "" && !slices.ContainsFunc(site, func(host string) bool { return normalHost(host) == normalHost(to.Host) }) {
		return ""
	}
	return to.RequestURI()
}

// spellings yields the digest of each link that leads to a target of the site.
func (site Hosts) spellings(target string) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for _, host := range append(Hosts{""}, site...) {
			if !yield(digestOfLink(host, target)) {
				return
			}
		}
	}
}

func (site Hosts) key() uint64 { return digest(strings.Join(site, " ")) }
