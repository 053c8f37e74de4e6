package mirror

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"regexp"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// A Syntax says how the body of a write spells its links.
type Syntax uint8

// These are the syntaxes.
const (
	SyntaxNone  Syntax = iota // the body is a file, whose bytes stay
	SyntaxJSON                // a link is a string that is a URL
	SyntaxForm                // a link is a field that is a URL, or such a string in a field's JSON
	SyntaxText                // each URL is a link
	SyntaxXML                 // a link is an attribute or a text that is a URL
	SyntaxParts               // each field of a multipart body has a syntax of its own, and its files have none
)

var fixesBytes = regexp.MustCompile(`(?i)digest|md5|sha\d|checksum|signature|^content-range$`)

// FixesBytes reports whether a header has a digest or a signature of its body, or that body's place in a file.
func FixesBytes(name string) bool { return fixesBytes.MatchString(name) }

// mayHaveURL spares most short texts a search.
func mayHaveURL(text []byte) bool { return bytes.Contains(bytes.ToLower(text), []byte("http")) }

// sniffLength bounds the bytes that [SniffSyntax] reads.
const sniffLength = 4 << 10

// SniffSyntax reads the beginning of a body whose type may be wrong, and no more than it needs. Many origins read JSON
// whatever its type, and curl calls any body a form.
func SniffSyntax(body io.Reader, saysForm bool) Syntax {
	in := bufio.NewReader(io.LimitReader(body, sniffLength))
	first := skipBytes(in, blanks+"\ufeff")
	switch {
	case first == '{' || first == '[':
		if beginsJSON(in) {
			return SyntaxJSON
		}
	case saysForm && first == '<':
		if beginsXML(in) {
			return SyntaxXML
		}
	case saysForm && skipBytes(in, ofFieldNames) == '=':
		return SyntaxForm
	}
	return SyntaxNone
}

const ofFieldNames = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~%+*[]:$@&"

// skipBytes returns the first byte that is not in a set, and leaves it unread. It returns 0 at the end.
func skipBytes(in *bufio.Reader, set string) byte {
	for {
		b, err := in.ReadByte()
		if err != nil {
			return 0
		}
		if strings.IndexByte(set, b) < 0 {
			_ = in.UnreadByte() // it follows a read
			return b
		}
	}
}

// beginsJSON tells an object or an array from a template, a log, or a section of INI or TOML. It reads
// only three tokens, because the rest of a stream may wait for the origin's answer.
func beginsJSON(in io.Reader) bool {
	d := json.NewDecoder(in)
	d.UseNumber()
	for range 3 {
		token, err := d.Token()
		if _, invalid := errors.AsType[*json.SyntaxError](err); invalid {
			return false
		}
		if err != nil || token == json.Delim('}') || token == json.Delim(']') {
			break
		}
	}
	return true
}

// nextInForm is the [decoder] for the value of a field, which may be JSON. The end of the field reads as that of a string.
func nextInForm(text []byte) (b byte, size int) {
	switch text[0] {
	case '&':
		return '"', 1
	case '+':
		return ' ', 1
	}
	b, size = nextOctet(text)
	if b == '\\' && size < len(text) {
		if escaped, more := nextOctet(text[size:]); escaped == '/' {
			return '/', size + more
		}
	}
	return b, size
}

func nextOctet(text []byte) (b byte, size int) {
	start := string(text[:min(len(text), len("%00"))])
	b, _, rest := registry.CutOctet(start)
	return b, len(start) - len(rest)
}

// opensValue matches what precedes a URL that begins a field of a form, or a string in a field's JSON. See also [longestTool].
var opensValue = regexp.MustCompile(`(?i)(=|([:,\[]|%3A|%2C|%5B)(\+|%20|%0A|%0D|%09)*("|%22))([a-z]+%2B)?$`)

// inForm restricts a replacement to the values that are a URL, and encodes its result.
func inForm(replace replacement) replacement {
	return func(text []byte, at int) (int, string) {
		length, with := replace(text, at)
		if length == 0 || !opensValue.Match(text[max(at-lookBehind, 0):at]) || !endsLikeURL(text[at+length:]) {
			return 0, ""
		}
		if bytes.Contains(text[at:at+length], []byte("%")) || strings.ContainsAny(with, "%&+") {
			with = url.QueryEscape(with)
		}
		return length, with
	}
}

// endsLikeURL reports whether the rest of a form's value is free of blanks.
func endsLikeURL(text []byte) bool {
	for at := 0; at < min(len(text), longestReference); {
		b, size := nextInForm(text[at:])
		if b == '"' || b <= ' ' {
			return b == '"'
		}
		at += size
	}
	return true
}

// unfinishedField is [unfinishedLink] for a form, in which a value may be a link until its field ends.
func unfinishedField(text []byte, from int) int {
	return from + bytes.LastIndexByte(text[from:], '&') + 1
}
