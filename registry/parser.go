package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"
)

// A parser walks through JSON whose syntax has been checked already, and tracks
// the path of the current value.
type parser struct {
	data       []byte
	text       string // a copy of data, which the strings alias; "": each string is a copy of its own
	pos        int
	path       []byte
	name       string      // the name of a record that may leave it out; "": the record must have one
	lax        bool        // leave out what cannot be read, and note it below
	dataErrors []DataError // of the record that is being read
	unread     []Unread
	ways       []Endpoint // spare memory for the next endpoints
}

// newParser checks the syntax of data, and returns a parser at its top value.
func newParser(data []byte) (*parser, error) {
	if !json.Valid(data) {
		return nil, syntaxError(data)
	}
	p := &parser{data: data, path: make([]byte, 0, 64)}
	p.space()
	return p, nil
}

func (p *parser) errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	if len(p.path) == 0 {
		return err
	}
	return fmt.Errorf("%s: %w", p.path, err)
}

func (p *parser) peek() byte { return p.data[p.pos] }

func (p *parser) space() {
	for ; p.pos < len(p.data); p.pos++ {
		switch p.data[p.pos] {
		case ' ', '\t', '\r', '\n':
		default:
			return
		}
	}
}

// raw skips the current value and returns its bytes unchanged.
func (p *parser) raw() []byte {
	start := p.pos
	depth := 0
	for done := false; !done; {
		switch c := p.data[p.pos]; c {
		case '"':
			p.skipString()
			done = depth == 0
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
			done = depth == 0
		default:
			if depth == 0 {
				p.skipLiteral()
				return p.data[start:p.pos]
			}
		}
		p.pos++
	}
	return p.data[start:p.pos]
}

func (p *parser) skipString() {
	for p.pos++; p.data[p.pos] != '"'; p.pos++ {
		if p.data[p.pos] == '\\' {
			p.pos++
		}
	}
	p.pos++
}

// skipLiteral skips a number, true, false or null.
func (p *parser) skipLiteral() {
	for ; p.pos < len(p.data); p.pos++ {
		switch p.data[p.pos] {
		case ' ', '\t', '\r', '\n', ',', ']', '}':
			return
		}
	}
}

// unquote skips a JSON string and returns its text.
func (p *parser) unquote() string {
	start := p.pos + 1
	if p.text != "" {
		if i := strings.IndexByte(p.text[start:], '"'); strings.IndexByte(p.text[start:start+i], '\\') < 0 {
			p.pos = start + i + 1
			return p.text[start : start+i]
		}
	}
	return p.unquoted(p.raw())
}

// unquoted returns the text of a JSON string.
func (p *parser) unquoted(raw []byte) string {
	inner := raw[1 : len(raw)-1]
	if bytes.IndexByte(inner, '\\') < 0 && utf8.Valid(inner) {
		return string(inner)
	}
	var s string
	if json.Unmarshal(raw, &s) != nil {
		return "" // this cannot happen, because the syntax has been checked
	}
	return s
}

// mismatch returns an error that says what was expected and what was found.
func (p *parser) mismatch(expected string) error {
	found := "a number"
	switch c := p.peek(); c {
	case '{':
		found = "an object"
	case '[':
		found = "a list"
	case '"':
		found = "a string"
	case 't', 'f':
		found = "a boolean"
	case 'n':
		found = "null"
	}
	return p.errorf("%s expected, found %s", expected, found)
}

// null reports whether the value is null, and skips it. A null is the same as
// an absent value.
func (p *parser) null() bool {
	if p.peek() != 'n' {
		return false
	}
	p.skipLiteral()
	return true
}

// members calls f with each key of an object, when the parser stands at its
// value. The key may alias the text, so f must copy what it keeps.
func (p *parser) members(f func(key string) error) error {
	if p.peek() != '{' {
		return p.mismatch("an object")
	}
	outer := len(p.path)
	p.pos++
	for p.space(); p.peek() != '}'; p.space() {
		if p.peek() == ',' {
			p.pos++
			p.space()
		}
		key := p.key()
		p.space()
		p.pos++ // the colon
		p.space()
		p.push(outer, key)
		if err := f(key); err != nil {
			return err
		}
		p.path = p.path[:outer]
	}
	p.pos++
	return nil
}

// push sets the path to the member key of the value at path[:outer].
func (p *parser) push(outer int, key string) {
	p.path = p.path[:outer]
	if outer > 0 {
		p.path = append(p.path, '.')
	}
	if len(key) > 64 {
		key = key[:64] + "…"
	}
	p.path = append(p.path, key...)
}

// object calls f for each member of an object whose value is not null. A member
// that is not one of fields, or is repeated, is an error.
func (p *parser) object(fields []string, f func(field string) error) error {
	var seen uint64
	return p.members(func(key string) error {
		i := slices.Index(fields, key)
		if i < 0 {
			return p.unknown(key, fields)
		}
		if seen&(1<<i) != 0 {
			return p.errorf("given twice")
		}
		seen |= 1 << i
		if p.null() {
			return nil
		}
		return f(fields[i])
	})
}

// key returns a string that may alias the text.
func (p *parser) key() string {
	raw := p.raw()
	inner := raw[1 : len(raw)-1]
	if bytes.IndexByte(inner, '\\') < 0 && utf8.Valid(inner) {
		return unsafe.String(unsafe.SliceData(inner), len(inner))
	}
	return p.unquoted(raw)
}

func (p *parser) unknown(key string, fields []string) error {
	if near := cmp.Or(nearest(key, fields), completed(key, fields)); near != "" {
		return p.errorf("unknown field, did you mean %s?", near)
	}
	return p.errorf("unknown field")
}

// array calls f for each element, when the parser stands at it.
func (p *parser) array(f func(i int) error) error {
	if p.peek() != '[' {
		return p.mismatch("a list")
	}
	outer := len(p.path)
	p.pos++
	p.space()
	for i := 0; p.peek() != ']'; i++ {
		if p.peek() == ',' {
			p.pos++
			p.space()
		}
		p.path = append(strconv.AppendInt(append(p.path[:outer], '['), int64(i), 10), ']')
		if err := f(i); err != nil {
			return err
		}
		p.space()
	}
	p.path = p.path[:outer]
	p.pos++
	return nil
}

// string returns a text. It also accepts a number or a boolean without quotes,
// because people forget them in YAML.
func (p *parser) string() (string, error) {
	switch c := p.peek(); {
	case c == '"':
		return p.unquote(), nil
	case c == '{', c == '[', c == 'n':
		return "", p.mismatch("a string")
	}
	return string(p.raw()), nil
}

func (p *parser) strings() ([]string, error) {
	var list []string
	err := p.array(func(int) error {
		if p.null() {
			return nil
		}
		s, err := p.string()
		list = append(list, s)
		return err
	})
	return list, err
}

// bool reads a boolean, also one in quotes, because templates write it like
// that.
func (p *parser) bool() (bool, error) {
	switch p.peek() {
	case 't', 'f':
		return string(p.raw()) == "true", nil
	case '"':
		text := p.unquote()
		switch strings.ToLower(text) {
		case "true", "yes", "on":
			return true, nil
		case "false", "no", "off", "":
			return false, nil
		}
		return false, p.errorf("%q: true or false expected", text)
	}
	return false, p.mismatch("true or false")
}

// number reads a number, also one in quotes, because templates write it like
// that. A quoted number is decimal unless it begins with 0x.
func (p *parser) number() (float64, error) {
	if p.peek() == '"' {
		text := p.unquote()
		return p.numberOf(text)
	}
	if c := p.peek(); c != '-' && (c < '0' || c > '9') {
		return 0, p.mismatch("a number")
	}
	raw := p.raw()
	if n, err := strconv.ParseUint(unsafe.String(unsafe.SliceData(raw), len(raw)), 10, 32); err == nil { // the usual case
		return float64(n), nil
	}
	text := string(raw)
	v, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, p.errorf("%s is out of range", text)
	}
	return v, nil
}

func (p *parser) numberOf(text string) (float64, error) {
	digits := strings.ReplaceAll(strings.TrimSpace(text), "_", "")
	if digits == "" { // a template without a value leaves empty quotes
		return 0, nil
	}
	base := 10
	if len(digits) > 2 && digits[0] == '0' && strings.ContainsAny(digits[1:2], "xXoObB") {
		base = 0
	}
	if n, err := strconv.ParseInt(digits, base, 64); err == nil {
		return float64(n), nil
	}
	v, err := strconv.ParseFloat(digits, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, p.errorf("%q: a number expected", text)
	}
	return v, nil
}

// part reads an element of a list. If a lax parser cannot read the element, it
// returns a data error, and goes on at the next element.
func (p *parser) part(read func() error) (*DataError, error) {
	start, path := p.pos, len(p.path)
	err := read()
	if err == nil || !p.lax {
		return nil, err
	}
	dataError := dataErrorOf(err, string(p.path[:path]))
	p.pos, p.path = start, p.path[:path]
	p.raw()
	return &dataError, nil
}

// dataErrorOf splits an error into a path and a reason. The error begins with the
// path of a value, which lies at or below the given path.
func dataErrorOf(err error, path string) DataError {
	text := err.Error()
	if where, rest, ok := strings.Cut(text, ": "); ok && strings.HasPrefix(where, path) && !strings.ContainsAny(where, " \"") {
		return DataError{where, errors.New(rest)}
	}
	return DataError{path, err}
}
