package strictyaml

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/goccy/go-yaml/token"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// Explain puts a message of the YAML library about a place in a text into words
// that users understand. It is for files that another program defines, and that
// are therefore not read strictly. The field Err of the result quotes no line.
func Explain(text []byte, line, column int, message string) *Error {
	return newDocument(textfile.LineFeeds(text), len(text)).syntaxError(position{line, column}, message)
}

// foreignComment matches a line with a comment as JavaScript has them.
var foreignComment = regexp.MustCompile(`(?:^|[,{}\[\]])\s*(//|/\*)|["\d]\s+(//|/\*)`)

// bareReference matches a line up to where the parser stumbles over a reference without quotes.
var bareReference = regexp.MustCompile(`\$\{([\w./-]+\}@)?$`)

var errComment = errors.New("JSON has no comments, and those of YAML begin with #: take the comment out")

// commentInBrackets returns the first such comment that YAML would take for a key
// or an item, or nil.
func commentInBrackets(tokens token.Tokens) *token.Token {
	depth := 0
	for _, t := range tokens {
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			depth++
		case token.SequenceEndType, token.MappingEndType:
			depth--
		case token.StringType:
			if depth > 0 && (strings.HasPrefix(t.Value, "//") || strings.HasPrefix(t.Value, "/*")) && strings.ContainsAny(t.Value, " \n") {
				return t
			}
		}
	}
	return nil
}

// syntaxError puts the parser's message into words that users understand. The
// parser may notice an odd space or a comment only in the next line.
func (d *Document) syntaxError(at position, message string) *Error {
	for _, number := range []int{at.line, d.lineAbove(at.line)} {
		line := d.line(number)
		place := func(offset int) position { return position{number, utf8.RuneCountInString(line[:offset]) + 1} }
		if odd := strings.IndexFunc(line, isOddSpace); odd >= 0 && (number == at.line || isSyntax(line, odd)) {
			r, _ := utf8.DecodeRuneInString(line[odd:])
			return d.errorIn(place(odd), fmt.Errorf("%U, which only looks like a space or is not seen at all: type a space or nothing in its place", r))
		}
		if m := foreignComment.FindStringSubmatchIndex(line); m != nil {
			if start := max(m[2], m[4]); strings.Count(line[:start], `"`)%2 == 0 && !strings.Contains(line[:start], "#") {
				return d.errorIn(place(start), errComment)
			}
		}
	}
	upTo := []rune(d.line(at.line))
	upTo = upTo[:min(max(at.column, 0), len(upTo))]
	switch {
	case bareReference.MatchString(string(upTo)):
		message = `within {…} and […], a value with ${…} needs quotes, as in "${env.NAME}"`
	case strings.HasPrefix(d.line(at.line), "```"):
		message = "the fence of a code block in Markdown is no YAML: take it out"
	case strings.Contains(message, "map key-value is pre-defined"):
		message = "indented otherwise than the keys beside it"
	case strings.Contains(message, "non-map value is specified") && strings.HasPrefix(strings.TrimSpace(d.line(at.line)), "- "):
		message = "an item where a key is expected; indent it like the other items of its list"
	case strings.Contains(message, "'\t' that cannot start"):
		message = "a tab; YAML is indented with spaces"
	}
	return d.errorIn(at, errors.New(message))
}

// lineAbove returns the number of the last line before another one that is not
// blank, or 0.
func (d *Document) lineAbove(number int) int {
	for number--; number > 0 && strings.Trim(d.line(number), " \t") == ""; number-- {
	}
	return max(number, 0)
}

// isSyntax reports whether a space at this offset would indent the line, or
// follow the dash of an item or the colon of a key.
func isSyntax(line string, offset int) bool {
	before := strings.TrimLeft(line[:offset], " -")
	return before == "" || strings.IndexAny(before, ":#") == len(before)-1 && strings.HasSuffix(before, ":")
}

// isOddSpace reports whether people would take a character for a space, or not
// see it at all.
func isOddSpace(r rune) bool {
	return r > unicode.MaxASCII && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r))
}
