package mirror

import (
	"bytes"
	"encoding/json"
	"html"
	"strings"
)

// An index may have hundreds of megabytes, and all its other bytes must stay. So it is not parsed:
// a reference is known by the few bytes before it.

const longestReference = 4 << 10

// A place is where an index has a reference.
type place int

const (
	inHref      place = iota + 1
	inBase            // the href of HTML's <base>
	inField           // of JSON
	inDownloads       // the field with which cargo's index says where all crates are
	inList            // of YAML
)

var (
	placeOfField = map[string]place{"url": inField, "tarball": inField, "@id": inField, "packageContent": inField, "api": inField, "dl": inDownloads}
	// beginsReference has the first bytes of the references that may lead out of their page's folder.
	beginsReference = [256]bool{'h': true, 'H': true, '/': true, '.': true, '\\': true}
)

// A reference is a link as an index writes it.
type reference struct {
	raw   []byte
	place place
}

const blanks = " \t\r\n"

// referenceAt returns the reference that begins at an offset of a text.
func referenceAt(text []byte, at int) (ref reference, ok bool) {
	if at == 0 {
		return ref, false
	}
	before, ends := text[max(at-lookBehind, 0):at], blanks+">"
	switch text[at-1] {
	case '"':
		ref.place = placeOfField[string(keyBefore(before))]
		before, ends = before[:len(before)-1], `"`
	case '\'':
		before, ends = before[:len(before)-1], "'"
	case ' ', '=':
	default:
		return ref, false
	}
	if name, isValue := cutLast(before, "="); isValue && endsWithFold(name, "<base href") {
		ref.place = inBase
	} else if isValue && endsWithFold(name, "href") {
		ref.place = inHref
	} else if indent, isItem := bytes.CutSuffix(before, []byte("- ")); isItem && bytes.HasSuffix(bytes.TrimRight(indent, " "), []byte("\n")) {
		ref.place = inList
	}
	if ref.place == 0 {
		return ref, false
	}
	ref.raw = text[at:min(at+longestReference, len(text))]
	if end := bytes.IndexAny(ref.raw, ends); end >= 0 {
		ref.raw = ref.raw[:end]
	}
	// HTML may be quoted in a string of JSON, whose end and escapes must stay.
	quoted := ref.isHTML() && bytes.ContainsAny(ref.raw, `"\`)
	return ref, !quoted && len(ref.raw) < longestReference
}

// cutLast takes a sign off the end of a text, with the blanks around it.
func cutLast(text []byte, sign string) ([]byte, bool) {
	text, ok := bytes.CutSuffix(bytes.TrimRight(text, blanks), []byte(sign))
	return bytes.TrimRight(text, blanks), ok
}

func endsWithFold(text []byte, end string) bool {
	return bytes.EqualFold(text[max(len(text)-len(end), 0):], []byte(end))
}

// keyBefore returns the key of the JSON string with whose opening quote a text ends, or nil.
func keyBefore(text []byte) []byte {
	for _, sign := range [...]string{`"`, ":", `"`} {
		var ok bool
		if text, ok = cutLast(text, sign); !ok {
			return nil
		}
	}
	return text[bytes.LastIndexByte(text, '"')+1:]
}

func (r reference) isHTML() bool { return r.place == inHref || r.place == inBase }

// decode returns the reference without the escapes of its format, or "" if those are wrong.
func (r reference) decode() (text string) {
	switch {
	case r.isHTML():
		// Only in text, and not in an attribute, is "&copy=1" an entity.
		if text = string(r.raw); strings.Contains(text, ";") {
			text = html.UnescapeString(text)
		}
	case r.place == inList || bytes.IndexByte(r.raw, '\\') < 0:
		text = string(r.raw)
	default:
		_ = json.Unmarshal([]byte(`"`+string(r.raw)+`"`), &text) // text stays empty
	}
	return text
}

// encode returns a text that can stand in the place of the reference.
func (r reference) encode(text string) string {
	switch {
	case r.isHTML():
		return html.EscapeString(text)
	case r.place == inList:
		return text
	}
	quoted, _ := json.Marshal(text) // any string can be encoded
	return string(quoted[1 : len(quoted)-1])
}
