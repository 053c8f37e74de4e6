package expr

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/hashicorp/go-bexpr/grammar"
)

// peek skips white space, and returns the next byte without reading it. At the
// end it returns 0.
func (p *parser) peek() byte {
	for p.at < len(p.text) && strings.IndexByte(" \t\r\n", p.text[p.at]) >= 0 {
		p.at++
	}
	if p.at == len(p.text) {
		return 0
	}
	return p.text[p.at]
}

// atEnd skips white space, and reports whether nothing follows it.
func (p *parser) atEnd() bool { return p.peek() == 0 && p.at == len(p.text) }

// found describes what comes next, for errors.
func (p *parser) found() string {
	if p.atEnd() {
		return "the end"
	}
	rest := p.text[p.at:]
	if i := strings.IndexAny(rest, " \t\r\n"); i > 0 {
		rest = rest[:i]
	}
	return fmt.Sprintf("%.20q", rest)
}

// skip reads a sign, if it comes next.
func (p *parser) skip(sign string) bool {
	if p.peek() == 0 || !strings.HasPrefix(p.text[p.at:], sign) {
		return false
	}
	p.at += len(sign)
	return true
}

var identifier = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_/]*`)

// words reads some words, if they come next.
func (p *parser) words(all ...string) bool {
	start := p.at
	for _, word := range all {
		p.peek()
		if identifier.FindString(p.text[p.at:]) != word {
			p.at = start
			return false
		}
		p.at += len(word)
	}
	return true
}

// selector parses the name of a field: metadata.canary, metadata["a b"] or
// "/metadata/canary".
func (p *parser) selector() (grammar.Selector, error) {
	if p.peek() == '"' {
		start := p.at
		pointer, err := p.literal()
		if err == nil && !strings.HasPrefix(pointer, "/") {
			p.at, err = start, fmt.Errorf("%q: a field expected", pointer)
		}
		path := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
		for i := range path {
			path[i] = strings.ReplaceAll(strings.ReplaceAll(path[i], "~1", "/"), "~0", "~")
		}
		return grammar.Selector{Type: grammar.SelectorTypeJsonPointer, Path: path}, err
	}
	first := identifier.FindString(p.text[p.at:])
	if first == "" {
		return grammar.Selector{}, fmt.Errorf("%s: a field expected", p.found())
	}
	p.at += len(first)
	s := grammar.Selector{Type: grammar.SelectorTypeBexpr, Path: []string{first}}
	for p.at < len(p.text) {
		if part := member.FindString(p.text[p.at:]); part != "" {
			p.at += len(part)
			s.Path = append(s.Path, part[1:])
			continue
		}
		if p.text[p.at] != '[' {
			break
		}
		p.at++
		key, err := p.literal()
		if err == nil && !p.skip("]") {
			err = fmt.Errorf("%s: ] expected", p.found())
		}
		if err != nil {
			return s, err
		}
		s.Path = append(s.Path, key)
	}
	return s, nil
}

var (
	member = regexp.MustCompile(`^\.([a-zA-Z][a-zA-Z0-9_/]*|[0-9]+)`)
	number = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?$`)
)

// value parses a string, a number or a single word.
func (p *parser) value() (string, error) {
	switch next := p.peek(); {
	case next == '"' || next == '`':
		return p.literal()
	case next == '\'':
		return "", fmt.Errorf("%s: a text goes into double quotes", p.found())
	case next == '-' || next >= '0' && next <= '9':
		end := p.at
		for end < len(p.text) && strings.IndexByte(" \t\r\n)}", p.text[end]) < 0 {
			end++
		}
		text := p.text[p.at:end]
		if !number.MatchString(text) {
			return "", fmt.Errorf("%.20q is not a number; a text needs quotes", text)
		}
		p.at = end
		return text, nil
	}
	word, err := p.selector()
	if err != nil && len(word.Path) == 0 {
		err = fmt.Errorf("%s: a field or a value expected", p.found())
	}
	return word.String(), err
}

// literal parses a string in quotes as in Go: "…" with escapes, or `…`.
func (p *parser) literal() (string, error) {
	quote := p.peek()
	if quote != '"' && quote != '`' {
		return "", fmt.Errorf("%s: a text in quotes expected", p.found())
	}
	end := p.at + 1
	for end < len(p.text) && p.text[end] != quote {
		if quote == '"' && p.text[end] == '\\' {
			end++
		}
		end++
	}
	if end >= len(p.text) {
		return "", errors.New("the quotes that open here are not closed; a text in quotes expected")
	}
	text, err := strconv.Unquote(p.text[p.at : end+1])
	if err != nil {
		return "", errors.New("an escape that is none; within double quotes \\\\ is a backslash, within ` nothing is an escape; a text in quotes expected")
	}
	p.at = end + 1
	return text, nil
}
