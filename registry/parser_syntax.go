package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// syntaxError says where and why a text is not JSON.
func syntaxError(data []byte) error {
	var v json.RawMessage
	err := json.Unmarshal(data, &v)
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return fmt.Errorf("JSON: %w", err)
	}
	read := data[:min(max(syntax.Offset, 0), int64(len(data)))]
	line := bytes.Count(read, []byte("\n")) + 1
	column := utf8.RuneCount(read[bytes.LastIndexByte(read, '\n')+1:])
	if len(read) > 0 && !endsEarly(read) {
		if hint := syntaxHint(read[:len(read)-1], data[len(read)-1:]); hint != "" {
			err = errors.New(hint)
		}
	}
	return fmt.Errorf("JSON: line %d, column %d: %w", line, max(column, 1), err)
}

// endsEarly reports whether a text is sound JSON as far as it goes.
func endsEarly(text []byte) bool {
	var v json.RawMessage
	_, wrong := errors.AsType[*json.SyntaxError](json.NewDecoder(bytes.NewReader(text)).Decode(&v))
	return !wrong && v == nil
}

// syntaxHint names the usual mistakes of people, or returns "". rest begins with
// the character that JSON does not allow after before.
func syntaxHint(before, rest []byte) string {
	switch r, _ := utf8.DecodeRune(rest); {
	case r == '#' || bytes.HasPrefix(rest, []byte("//")) || bytes.HasPrefix(rest, []byte("/*")):
		return "JSON has no comments: take the comment out"
	case r > unicode.MaxASCII && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r)):
		return fmt.Sprintf("%U, which only looks like a space or is not seen at all: type a space or nothing in its place", r)
	case r == '\'' || unicode.In(r, unicode.Pi, unicode.Pf):
		return fmt.Sprintf(`%q is no quote in JSON: type " in its place`, r)
	case (r == ']' || r == '}') && bytes.HasSuffix(bytes.TrimSpace(before), []byte(",")):
		return fmt.Sprintf("JSON allows no comma before %c: take the comma out", r)
	}
	return ""
}
