package expr

import (
	"fmt"

	"github.com/hashicorp/go-bexpr/grammar"
)

// maxText is how many bytes a filter may have.
const maxText = 1 << 10

// Parse parses a filter and compiles its regular expressions. The error says where
// the text is wrong; for a mistake of syntax it also shows the example.
//
// The parser of go-bexpr itself needs time that grows exponentially with nested
// parentheses, does not accept \" in strings, and reads the value "/a" as "a".
func Parse(text, example string) (grammar.Expression, error) {
	return ParseUpTo(maxText, text, example)
}

// ParseUpTo is [Parse] with another limit on the bytes of the text.
func ParseUpTo(most int, text, example string) (grammar.Expression, error) {
	if len(text) > most {
		return nil, fmt.Errorf("the expression has %d bytes, the most is %d", len(text), most)
	}
	p := &parser{text: text}
	e, err := p.or()
	if err == nil && !p.atEnd() {
		err = fmt.Errorf("%s: and, or, or the end expected", p.found())
	}
	if err != nil {
		return nil, fmt.Errorf("byte %d: %w, as in %s", p.at+1, err, example)
	}
	if err := compilePatterns(text, p.patterns); err != nil {
		return nil, err
	}
	return e, nil
}

type parser struct {
	text     string
	at       int
	patterns []*grammar.MatchExpression // those whose value is a regular expression
}

func (p *parser) or() (grammar.Expression, error) {
	left, err := p.and()
	if err != nil || !p.words("or") {
		return left, err
	}
	right, err := p.or()
	return &grammar.BinaryExpression{Operator: grammar.BinaryOpOr, Left: left, Right: right}, err
}

func (p *parser) and() (grammar.Expression, error) {
	left, err := p.operand()
	if err != nil || !p.words("and") {
		return left, err
	}
	right, err := p.and()
	return &grammar.BinaryExpression{Operator: grammar.BinaryOpAnd, Left: left, Right: right}, err
}

// operand parses what may be on either side of and and or. The words not, any and
// all may also be ordinary values, as in "any in tags".
func (p *parser) operand() (grammar.Expression, error) {
	start := *p
	e, err := p.compound()
	if e != nil && err == nil {
		return e, nil
	}
	m, matchErr := start.match()
	if err != nil && matchErr != nil {
		return nil, err
	}
	*p = start
	return m, matchErr
}

// compound parses an operand that has others in it. It returns neither a result nor
// an error if none begins here.
func (p *parser) compound() (e grammar.Expression, err error) {
	op := grammar.CollectionOpAny
	switch {
	case p.words("not"):
		e, err = p.operand()
		return &grammar.UnaryExpression{Operator: grammar.UnaryOpNot, Operand: e}, err
	case p.skip("("):
		if e, err = p.or(); err == nil && !p.skip(")") {
			err = fmt.Errorf("%s: ) expected", p.found())
		}
		return e, err
	case p.words("all"):
		op = grammar.CollectionOpAll
		fallthrough
	case p.words("any"):
		if over, err := p.selector(); err == nil && p.words("as") {
			return p.collection(op, over)
		}
	}
	return nil, nil
}

// collection parses the rest of "any tags as": one or two names, and a block.
func (p *parser) collection(op grammar.CollectionOperator, over grammar.Selector) (grammar.Expression, error) {
	first, err := p.binding()
	if err != nil {
		return nil, err
	}
	names := grammar.CollectionNameBinding{Mode: grammar.CollectionBindDefault, Default: first}
	if p.skip(",") {
		second, err := p.binding()
		if err != nil {
			return nil, err
		}
		names = grammar.CollectionNameBinding{Mode: grammar.CollectionBindIndexAndValue, Index: first, Value: second}
	}
	if !p.skip("{") {
		return nil, fmt.Errorf("%s: { expected", p.found())
	}
	inner, err := p.or()
	if err == nil && !p.skip("}") {
		err = fmt.Errorf("%s: } expected", p.found())
	}
	return &grammar.CollectionExpression{Op: op, Selector: over, NameBinding: names, Inner: inner}, err
}

// binding parses a name that any or all define. _ is a name that is not used.
func (p *parser) binding() (string, error) {
	if p.skip("_") {
		return "", nil
	}
	name := identifier.FindString(p.text[p.at:])
	if name == "" {
		return "", fmt.Errorf("%s: a name expected", p.found())
	}
	p.at += len(name)
	return name, nil
}

// match parses a comparison. It consists of a field, an operator and a value,
// or of a value, the word in and a field.
func (p *parser) match() (grammar.Expression, error) {
	start := p.at
	if _, err := p.value(); err != nil {
		return nil, err
	}
	op, err := p.operator()
	if err != nil {
		return nil, err
	}
	m := &grammar.MatchExpression{Operator: op}
	after := p.at
	p.at = start
	if op == grammar.MatchIn || op == grammar.MatchNotIn {
		value, err := p.value()
		if err != nil {
			return nil, err
		}
		m.Value, p.at = &grammar.MatchValue{Raw: value}, after
		m.Selector, err = p.selector()
		return m, err
	}
	if m.Selector, err = p.selector(); err != nil {
		return nil, err
	}
	p.at = after
	if op == grammar.MatchIsEmpty || op == grammar.MatchIsNotEmpty || op == grammar.MatchIsNil || op == grammar.MatchIsNotNil {
		return m, nil
	}
	value, err := p.value()
	m.Value = &grammar.MatchValue{Raw: value}
	if op == grammar.MatchMatches || op == grammar.MatchNotMatches {
		p.patterns = append(p.patterns, m)
	}
	return m, err
}

func (p *parser) operator() (grammar.MatchOperator, error) {
	switch {
	case p.skip("=="):
		return grammar.MatchEqual, nil
	case p.skip("!="):
		return grammar.MatchNotEqual, nil
	case p.words("in"):
		return grammar.MatchIn, nil
	case p.words("not", "in"):
		return grammar.MatchNotIn, nil
	case p.words("contains"):
		return grammar.MatchContains, nil
	case p.words("not", "contains"):
		return grammar.MatchNotContains, nil
	case p.words("matches"):
		return grammar.MatchMatches, nil
	case p.words("not", "matches"):
		return grammar.MatchNotMatches, nil
	case p.words("is", "empty"):
		return grammar.MatchIsEmpty, nil
	case p.words("is", "not", "empty"):
		return grammar.MatchIsNotEmpty, nil
	case p.words("is", "nil"):
		return grammar.MatchIsNil, nil
	case p.words("is", "not", "nil"):
		return grammar.MatchIsNotNil, nil
	}
	return 0, fmt.Errorf("%s: one of ==, !=, in, contains, matches, is empty, or one with not before it expected", p.found())
}
