package stranger

import (
	"bytes"
	"compress/gzip"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/temoto/robotstxt"

	"github.com/edgecache/edgecache/mirror"
)

// maxGuide is the size that sitemaps.org allows an unpacked sitemap.
const maxGuide = 50 << 20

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
	links.readSitemap(body)
	return links.sorted()
}

// readSitemap takes a list of pages or an index of such lists, in XML, or one URL in each line.
func (l *Links) readSitemap(body []byte) {
	d := xml.NewDecoder(bytes.NewReader(body))
	d.Strict, d.CharsetReader = false, func(_ string, text io.Reader) (io.Reader, error) { return text, nil } // URLs are ASCII
	isIndex, inEntry := false, true
	for token, err := d.RawToken(); err == nil; token, err = d.RawToken() {
		switch token := token.(type) {
		case xml.StartElement:
			isIndex, inEntry = isIndex || token.Name.Local == "sitemapindex", token.Name.Local == "loc"
		case xml.EndElement:
			inEntry = false
		case xml.CharData:
			for entry := range bytes.FieldsSeq(token) {
				switch to, err := url.Parse(string(entry)); {
				case !inEntry || err != nil || to.Host == "":
				case isIndex:
					l.sitemaps = append(l.sitemaps, to)
				default:
					l.followed = append(l.followed, digestOfLink(to.Host, to.RequestURI()))
				}
			}
		}
	}
}

// robots are the rules of a robots.txt for the stranger. nil allows everything.
type robots struct {
	group    *robotstxt.Group
	sitemaps []*url.URL
}

// anchor goes before each rule and each target, because the library lets a rule with * or $ match in the middle of a path.
const anchor = "/\x01"

// parseRobots gives the library only the lines of RFC 9309, and those in one spelling. It would
// reject the whole file for a Crawl-delay that is no number, or for a rule before the first group.
func parseRobots(text string) *robots {
	r, lines := new(robots), []string{"user-agent: -", "disallow:"}
	for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\r' || c == '\n' }) {
		line, _, _ = strings.Cut(line, "#")
		key, value, _ := strings.Cut(line, ":")
		switch key, value = strings.ToLower(strings.TrimSpace(key)), strings.TrimSpace(value); key {
		case "user-agent":
			if value, _, _ = strings.Cut(value, "/"); value != "*" && !strings.EqualFold(value, agent) {
				value = "-"
			}
			lines = append(lines, key+": "+value)
		case "allow", "disallow":
			if value != "" {
				value = anchor + spelled(value)
			}
			lines = append(lines, key+": "+value)
		case "sitemap":
			if to, err := url.Parse(value); err == nil && value != "" {
				r.sitemaps = append(r.sitemaps, to)
			}
		}
	}
	parsed, err := robotstxt.FromString(strings.Join(lines, "\n") + "\n")
	if err != nil {
		parsed, _ = robotstxt.FromString("user-agent: *\ndisallow: /\n") // it is valid
	}
	r.group = parsed.FindGroup(agent)
	return r
}

func (r *robots) allows(target string) bool {
	return r == nil || r.group.Test(anchor+spelled(target))
}

// spelled makes equal paths equal, whichever of their bytes are percent-encoded (RFC 9309, section 2.2.2).
func spelled(path string) string {
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain
	}
	return string(mirror.AppendEscaped(nil, path, "*$/?=&"))
}
