package mirror

import (
	"bytes"
	"encoding/xml"
	"html"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// XML is scanned like a form. A decoder of package xml would hold each text in memory, such as a file in Base64,
// and would stop at the first byte of another charset.

// IsXML reports whether a Content-Type names data in XML. A picture or a page in XML is a file.
func IsXML(contentType string) bool {
	mediaType, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	mediaType = strings.TrimSpace(mediaType)
	isDialect := strings.HasPrefix(mediaType, "application/") && strings.HasSuffix(mediaType, "+xml")
	return mediaType == "text/xml" || mediaType == "application/xml" || isDialect && mediaType != "application/xhtml+xml"
}

// beginsXML tells XML from HTML, and from a text that only begins with an angle bracket.
func beginsXML(in io.Reader) bool {
	d := xml.NewDecoder(in)
	d.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil }
	token, _ := d.RawToken() // nil after an error
	switch token := token.(type) {
	case xml.ProcInst:
		return token.Target == "xml"
	case xml.StartElement:
		return !strings.EqualFold(token.Name.Local, "html")
	}
	return false
}

// signatureNamespace is that of XML Signature, which SAML and WS-Security use.
const signatureNamespace = "http://www.w3.org/2000/09/xmldsig#"

// newXMLReplacer replaces the attributes and texts that are a URL, until it meets a signature.
func newXMLReplacer(body io.Reader, packed bool, replace replacement) (r *replacer) {
	r = newReplacer(body, packed, longestReference, eachBase(func(text []byte, at int) (int, string) {
		r.signed = r.signed || bytes.HasPrefix(text[at:], []byte(signatureNamespace))
		length, with := replace(text, at)
		if length == 0 || r.signed || !isXMLValue(text[max(at-lookBehind, 0):at], text[at+length:]) {
			return 0, ""
		}
		return length, html.EscapeString(with)
	}))
	r.unfinished = unfinishedXMLValue
	return r
}

// opensXMLValue matches what precedes a URL that begins an attribute or a text.
var opensXMLValue = regexp.MustCompile(`(?:=\s*(["'])|>\s*|<!\[CDATA\[\s*)(?:[a-z]+\+)?$`)

// isXMLValue reports whether the URL that begins between two texts is a whole attribute, or a whole text apart from its indentation.
func isXMLValue(before, after []byte) bool {
	opening := opensXMLValue.FindSubmatch(before)
	if opening == nil {
		return false
	}
	value := after[:min(len(after), longestReference/2)]
	if end := bytes.IndexAny(value, "<"+string(opening[1])); end >= 0 {
		value = value[:end]
	}
	value = bytes.TrimRight(bytes.TrimSuffix(bytes.TrimRight(value, blanks), []byte("]]>")), blanks)
	return !bytes.ContainsAny(value, blanks)
}

// unfinishedXMLValue is [unfinishedLink] for XML, in which a value may be a link until the next tag.
func unfinishedXMLValue(text []byte, from int) int {
	return from + bytes.LastIndexByte(text[from:], '<') + 1
}

// nextInXML is the [decoder] for the references of XML, such as &#x2F;. One beyond ASCII gives [utf8.RuneSelf].
func nextInXML(text []byte) (b byte, size int) {
	if text[0] == ']' && bytes.HasPrefix(text, []byte("]]>")) { // the end of CDATA reads as that of a text
		return '<', len("]]>")
	}
	if text[0] != '&' {
		return text[0], 1
	}
	size = bytes.IndexByte(text[:min(len(text), len("&#x00000000;"))], ';') + 1
	if size == 0 {
		return '&', 1
	}
	return min(html.UnescapeString(string(text[:size]))[0], utf8.RuneSelf), size
}
