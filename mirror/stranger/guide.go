package stranger

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/mirror"
)

const (
	// maxGuide is the size that sitemaps.org allows an unpacked sitemap.
	maxGuide = 50 << 20
	// maxDepth bounds the memory for elements that never end.
	maxDepth = 1000
)

// LinksOfGuide is [LinksOf] for robots.txt or a sitemap. The body may be packed with gzip, as a file and once more in transit.
func LinksOfGuide(target string, status int, h http.Header, body []byte) *Links {
	if mirror.IsRedirect(status) {
		return LinksOf(target, status, http.Header{"Location": h["Location"]}, nil)
	}
	for range 2 {
		if packed, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
			body, _ = io.ReadAll(io.LimitReader(packed, maxGuide)) // a part has entries too
		}
	}
	body = bytes.TrimPrefix(body, []byte("\ufeff"))
	links := &Links{robots: parseRobots(string(body))}
	links.readSitemap(target, body)
	return links.sorted()
}

// readSitemap takes each form that sitemaps.org allows: a list of pages or an index of such lists in XML,
// a feed in RSS or Atom, or one URL in each line.
func (l *Links) readSitemap(target string, body []byte) {
	own, err := url.ParseRequestURI(target)
	if err != nil {
		return
	}
	d := xml.NewDecoder(bytes.NewReader(body))
	d.Strict = false
	d.CharsetReader = func(_ string, text io.Reader) (io.Reader, error) { return text, nil } // URLs are ASCII

	bases := []*url.URL{own} // for Atom's relative links: that of the file, and one for each open element
	isIndex := false
	textHasURLs := true // a plain list has no element
	for token, err := d.RawToken(); err == nil && len(bases) <= maxDepth; token, err = d.RawToken() {
		switch token := token.(type) {
		case xml.StartElement:
			name, base := token.Name.Local, baseOf(token, bases[len(bases)-1])
			bases = append(bases, base)
			isIndex = isIndex || name == "sitemapindex"
			textHasURLs = name == "loc" || name == "link"
			if to := pageOfAtomLink(token, base); to != nil {
				l.followed = append(l.followed, digestOfLink(to.Host, to.RequestURI()))
			}
		case xml.EndElement:
			bases = bases[:max(len(bases)-1, 1)]
			textHasURLs = false
		case xml.CharData:
			if textHasURLs {
				l.readEntries(token, isIndex)
			}
		}
	}
}

// readEntries takes the whole URLs in a text. Those of an index lead to further sitemaps.
func (l *Links) readEntries(text []byte, isIndex bool) {
	for entry := range bytes.FieldsSeq(text) {
		switch to, err := url.Parse(string(entry)); {
		case err != nil || to.Host == "":
		case isIndex:
			l.sitemaps = append(l.sitemaps, to)
		default:
			l.followed = append(l.followed, digestOfLink(to.Host, to.RequestURI()))
		}
	}
}

// pageOfAtomLink returns nil unless an element links to a page. Other relations, such as edit, may act.
func pageOfAtomLink(e xml.StartElement, base *url.URL) *url.URL {
	href, rel := attribute(e, xml.Name{Local: "href"}), attribute(e, xml.Name{Local: "rel"})
	isPage := rel == "" || rel == "alternate"
	if e.Name.Local != "link" || href == "" || !isPage {
		return nil
	}
	to, _ := base.Parse(href) // nil is provided for
	return to
}

// baseOf returns the URL against which the links in an element are resolved.
func baseOf(e xml.StartElement, outer *url.URL) *url.URL {
	written := attribute(e, xml.Name{Space: "xml", Local: "base"})
	if written == "" {
		return outer
	}
	own, _ := outer.Parse(written) // nil is provided for
	return cmp.Or(own, outer)
}

func attribute(e xml.StartElement, name xml.Name) string {
	if at := slices.IndexFunc(e.Attr, func(a xml.Attr) bool { return a.Name == name }); at >= 0 {
		return strings.TrimSpace(e.Attr[at].Value)
	}
	return ""
}
