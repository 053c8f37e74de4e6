package mirror

import (
	"bytes"
	"cmp"
	"io"
	"net/url"
	"strings"
)

// A View is how one client reaches a mirror.
type View struct {
	Base string // the mirror's URL
	Told string // the prefix of a proxy, if the origin knows it and may have added it to its links
	JSON bool   // the index is JSON, whose texts stay as they are
}

// An index resolves the references in one response of [ContentIndex], as a client of the origin would.
type index struct {
	options *Options
	target  string
	url     *url.URL // against which references are resolved
	rebased bool     // the page has named that URL itself
	links   []Link
	bases   Hosts // one for each of links
}

func (o *Options) newIndex(target string) *index {
	x := &index{options: o, target: strings.Clone(target)}
	for _, l := range o.Links() {
		if parsed := ParseHosts([]string{l.URL}); parsed != nil {
			x.links, x.bases = append(x.links, l), append(x.bases, parsed[0])
		}
	}
	own, _ := url.Parse(cmp.Or(o.ParentAddress, o.Address) + x.target) // nil is provided for
	x.url = cmp.Or(ParseHosts(o.Hosts).URL(x.target), own, &url.URL{})
	return x
}

// RelinkIndex is [ReplaceLinks] for the index at a target. It also replaces the references that spell a base URL in
// another way or not at all, and those to a [LinkedFile].
func (o *Options) RelinkIndex(body io.Reader, packed bool, target string, v View) io.Reader {
	x := o.newIndex(target)
	v.Told = strings.Clone(v.Told)
	replaceBase := replacing(x.links, v.Base)
	hidesSignatures := strings.HasPrefix(v.Base, "http://") && strings.HasSuffix(x.url.Path, "/index.json")
	find := func(text []byte, at, end int) (int, int, string) {
		for ; at < end; at++ {
			if hidesSignatures && isSignaturesType(text, at) {
				return at, 1, "HttpsOnlyR"
			}
			if !beginsReference[text[at]] {
				continue
			}
			length, base := replaceBase(text, at)
			isSpelled := length > 0
			// Most links begin with a base URL, and need not be parsed.
			if ref, ok := referenceAt(text, at); ok && (!isSpelled || ref.place == inBase || bytes.Contains(ref.raw, []byte("/.."))) {
				if with := x.relink(ref, v); with != "" {
					return at, len(ref.raw), ref.encode(with)
				}
			}
			if isSpelled {
				return at, length, escapedLike(text[at:at+length], base)
			}
		}
		return end, 0, ""
	}
	if v.JSON {
		return newJSONReplacer(body, packed, find)
	}
	return newReplacer(body, packed, longestReference, find)
}

// isSignaturesType finds the resource of a NuGet feed that lists its certificates. Clients refuse the whole feed if that
// resource has URLs without TLS, and ignore a resource whose type they do not know.
func isSignaturesType(text []byte, at int) bool {
	return text[at] == 'R' && bytes.HasPrefix(text[at:], []byte("RepositorySignatures")) && string(keyBefore(text[:at])) == "@type"
}

// A destination is where a reference leads.
type destination struct {
	written, url *url.URL // both without tail
	tail         string   // the query and the fragment, or the rest of a template
	ofCrates     bool     // url is only the beginning of the files' URLs
}

// resolve returns false for what is no link. Publishers write paths into JSON and YAML that mean files of their own.
func (x *index) resolve(ref reference) (to destination, ok bool) {
	text := ref.decode()
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == '\\' }) {
		return to, false
	}
	if end := strings.IndexAny(text, "?#{"); end >= 0 {
		text, to.tail = text[:end], text[end:]
	}
	var err error
	if to.written, err = url.Parse(text); err != nil || to.written.User != nil {
		return to, false
	}
	to.url = x.url.ResolveReference(to.written)
	to.ofCrates = ref.place == inDownloads && strings.HasSuffix(x.target, "/config.json")
	if ref.place == inBase {
		x.url, x.rebased = to.url, true
	}
	return to, ref.isHTML() || to.written.Host != "" || IsPackage(to.url.Path)
}

// isAt reports whether a URL is on the host. A server behind a proxy that ends TLS often writes http://.
func (h Host) isAt(u *url.URL) bool {
	return (u.Scheme == h.base.Scheme || u.Scheme == "http") && authority(u) == authority(h.base)
}

func (x *index) isAtOrigin(u *url.URL) bool {
	for i, h := range x.bases {
		if x.links[i].Path == "" && h.isAt(u) {
			return true
		}
	}
	return false
}

// pathOf returns the mirror's path for a destination, if it has one.
func (x *index) pathOf(to destination) (string, bool) {
	path := to.url.EscapedPath()
	for i, h := range x.bases {
		if below, ok := CutBase(path, h.base.EscapedPath()); ok && h.isAt(to.url) {
			return x.links[i].Path + below, true
		}
	}
	if !x.isAtOrigin(to.url) {
		return "", false
	}
	path = x.target + linkedMark + path
	rest, _, _ := strings.Cut(to.tail, "#")
	if to.ofCrates {
		rest = cmp.Or(rest, "/{crate}/{version}/download")
	}
	_, ok := x.options.LinkedFile(path + rest)
	return path, ok
}

// relink returns what a client gets for a reference, or "" if that stays. A link without a host becomes relative to
// its page. So it works behind any proxy, and a leaf that reads it from a member's mirror leaves it alone.
func (x *index) relink(ref reference, v View) string {
	to, ok := x.resolve(ref)
	if !ok {
		return ""
	}
	path, served := x.pathOf(to)
	switch hasHost := to.written.Host != ""; {
	case hasHost && served:
		return v.Base + path + to.tail
	case hasHost, v.Told != "" && strings.HasPrefix(to.written.Path, v.Told+"/"):
	case !served && IsPackage(to.url.Path): // on the mirror, that path would mean another file
		return to.url.String() + to.tail
	case !served || !IsPath(path) || x.leadsTo(to.written, path):
	case x.rebased || strings.HasPrefix(x.target, hostsPath): // the client of a forward proxy sees a second host's own URL
		return v.Base + path + to.tail
	default:
		page, _, _ := strings.Cut(x.target, "?")
		return cmp.Or(strings.Repeat("../", strings.Count(page, "/")-1), "./") + path[1:] + to.tail
	}
	return ""
}

// leadsTo reports whether a relative reference leads to a path of the mirror, below whichever prefix.
func (x *index) leadsTo(written *url.URL, path string) bool {
	const prefix = "/" + linkedMark
	page, err := url.Parse(prefix + x.target)
	return err == nil && !x.rebased && page.ResolveReference(written).EscapedPath() == prefix+path
}
