package mirror

import (
	"bytes"
	"strings"
)

// Links are compared as URLs (RFC 3986, section 6.2): the case of scheme and host does not count, and the scheme's usual
// port equals none. Bodies may have millions of links and must keep all other bytes, so no link is parsed for that.

// afterBase has the bytes that may follow a base URL.
const afterBase = "/\\?#\"'<> \t\r\n"

// A decoder returns the first byte for which a text stands, and how many bytes spell it. The text is not empty.
type decoder func(text []byte) (b byte, size int)

func nextInHeader(text []byte) (b byte, size int) { return text[0], 1 }

// nextInText knows the escaped slash of JSON, which a page may have in a script.
func nextInText(text []byte) (b byte, size int) {
	if len(text) >= len(`\/`) && text[0] == '\\' && text[1] == '/' {
		return '/', len(`\/`)
	}
	return text[0], 1
}

// CutLink returns the first of links with which a reference begins, and what follows it.
func CutLink(ref string, links []Link) (found Link, rest string, ok bool) {
	text := []byte(ref)
	for _, l := range links {
		if length, ok := matchBase(text, l.URL, nextInHeader); ok {
			return l, ref[length:], true
		}
	}
	return Link{}, ref, false
}

// HasLink reports whether a body has a URL below one of links.
func HasLink(body []byte, links []Link) bool {
	_, length, _ := eachBase(replacing(links, ""))(body, 0, len(body))
	return length > 0
}

// SameHost reports whether two hosts of URLs are equal, whatever their schemes.
func SameHost(a, b string) bool {
	return strings.EqualFold(WithoutUsualPort(a), WithoutUsualPort(b))
}

// matchBase returns how many bytes at the start of a text spell a base URL, or a base path.
// A longer host or segment is another one. It decides for bodies and headers alike, and does not allocate.
func matchBase(text []byte, base string, next decoder) (length int, ok bool) {
	s, path := urlScanner{text, next}, base
	if base != "" && base[0] != '/' {
		if path, ok = s.skipOrigin(base); !ok {
			return 0, false
		}
	}
	if !s.skip(path) {
		return 0, false
	}
	length = len(text) - len(s.rest)
	if b, goesOn := s.read(); goesOn && strings.IndexByte(afterBase, b) < 0 {
		return 0, false
	}
	return length, true
}

// A urlScanner reads a URL in any escapes. After a method has returned false, its place is undefined.
type urlScanner struct {
	rest []byte
	next decoder
}

// skipOrigin reads the scheme, the host and the port of a base URL, and returns its path.
func (s *urlScanner) skipOrigin(base string) (path string, ok bool) {
	const start = len("http") // most candidates end there, before base is taken apart
	if len(base) < start || !s.skipFold(base[:start]) {
		return "", false
	}
	scheme, host, isURL := strings.Cut(base, "://")
	if !isURL || len(scheme) < start {
		return "", false
	}
	if at := strings.IndexByte(host, '/'); at >= 0 {
		host, path = host[:at], host[at:]
	}
	usualPort := "80"
	if strings.EqualFold(scheme, "https") {
		usualPort = "443"
	}
	port := usualPort
	if at := strings.LastIndexByte(host, ':'); at > strings.LastIndexByte(host, ']') {
		host, port = host[:at], host[at+1:]
	}
	if !s.skipFold(scheme[start:]) || !s.skip("://") || !s.skipFold(host) {
		return "", false
	}
	afterHost := s.rest
	if s.skip(":") {
		return path, s.skip(port)
	}
	s.rest = afterHost
	return path, port == usualPort
}

func (s *urlScanner) skip(want string) bool {
	for i := range len(want) {
		if b, ok := s.read(); !ok || b != want[i] {
			return false
		}
	}
	return true
}

func (s *urlScanner) skipFold(want string) bool {
	for i := range len(want) {
		if b, ok := s.read(); !ok || lowerASCII(b) != lowerASCII(want[i]) {
			return false
		}
	}
	return true
}

func (s *urlScanner) read() (b byte, ok bool) {
	if len(s.rest) == 0 {
		return 0, false
	}
	b, size := s.next(s.rest)
	s.rest = s.rest[size:]
	return b, true
}

func lowerASCII(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}

// A replacement returns how many bytes at an offset of a text are a base URL to be replaced, or 0, and what replaces them.
type replacement func(text []byte, at int) (length int, with string)

// replacing returns the replacement of links in a text by the mirror's URL.
func replacing(links []Link, base string) replacement {
	bases := make([]string, len(links))
	for i, l := range links {
		bases[i] = base + l.Path
	}
	return func(text []byte, at int) (int, string) {
		if lowerASCII(text[at]) != 'h' {
			return 0, ""
		}
		for i, l := range links {
			if length, ok := matchBase(text[at:], l.URL, nextInText); ok {
				return length, bases[i]
			}
		}
		return 0, ""
	}
}

// beginsBase has the first bytes of a base URL, which may be an escape.
var beginsBase = [256]bool{'h': true, 'H': true, '\\': true}

// eachBase returns a finder that asks replace wherever a base URL may begin.
func eachBase(replace replacement) finder {
	return func(text []byte, at, end int) (int, int, string) {
		for ; at < end; at++ {
			if !beginsBase[text[at]] {
				continue
			}
			if length, with := replace(text, at); length > 0 {
				return at, length, escapedLike(text[at:at+length], with)
			}
		}
		return end, 0, ""
	}
}

// escapedLike escapes the slashes of a URL as the body does in the one that it replaces.
func escapedLike(written []byte, url string) string {
	if bytes.Contains(written, []byte(`\/`)) {
		return strings.ReplaceAll(url, "/", `\/`)
	}
	return url
}
