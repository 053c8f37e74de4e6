package expr

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"regexp/syntax"
	"strconv"
	"unicode/utf8"

	"github.com/hashicorp/go-bexpr/grammar"
)

const (
	// maxPattern limits the steps to which a regular expression may be
	// compiled. An expression without counts such as {1000} has about one step
	// for each letter.
	maxPattern = maxText
	// maxUnmetered is how much work may be done without asking the
	// meter, in steps times bytes of the text. It takes about 10 ms.
	maxUnmetered = 1 << 19
	// maxQuick is up to how many steps package regexp has quicker ways to match a
	// text than one character after the other.
	maxQuick = 500
	// maxFolded limits the characters in the ranges of all patterns of a filter that
	// ignore case. Package regexp looks up the cases of each character when it
	// compiles, which no meter can interrupt. This many take about 50 ms.
	maxFolded = 1 << 19
	// lastCased is above all characters that have another case.
	lastCased = 0x1ffff
)

// A pattern is a regular expression with its number of steps, from which the
// time for a text can be estimated.
type pattern struct {
	*regexp.Regexp
	steps int
}

// compilePatterns compiles the values of some comparisons in the filter text.
func compilePatterns(text string, all []*grammar.MatchExpression) (err error) {
	folded := 0
	for _, m := range all {
		if folded += foldedRunes(m.Value.Raw); folded > maxFolded {
			return errorAt(text, m.Selector, errors.New(`too many wide ranges of characters ignore case; use a class such as \pL, or leave out (?i)`))
		}
		if m.Value.Converted, err = compilePattern(m.Value.Raw); err != nil {
			return errorAt(text, m.Selector, err)
		}
	}
	return nil
}

var (
	ignoresCase = regexp.MustCompile(`\(\?[msU]*i`)
	rangeEnd    = regexp.MustCompile(`-(?:\\x\{([[:xdigit:]]+)\}|([^[:ascii:]]))`)
)

// foldedRunes returns a bound on the characters in the wide ranges of a pattern that
// ignores case. It reads the text, because parsing is the work to be limited.
func foldedRunes(pattern string) (count int) {
	if !ignoresCase.MatchString(pattern) {
		return 0
	}
	for _, end := range rangeEnd.FindAllStringSubmatch(pattern, -1) {
		last, _ := strconv.ParseInt(end[1], 16, 32) // 0 if the end is not an escape
		if end[2] != "" {
			last = int64([]rune(end[2])[0])
		}
		count += int(min(last, lastCased))
	}
	return count
}

// compilePattern compiles a regular expression. It refuses an expensive one
// before it compiles it.
func compilePattern(text string) (*pattern, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	steps := patternSteps(tree)
	if steps > maxPattern {
		return nil, fmt.Errorf("the pattern repeats so much that it comes to more than %d steps; "+
			"use * or + in place of large counts", maxPattern)
	}
	compiled, err := regexp.Compile(text)
	return &pattern{compiled, steps}, err
}

// patternSteps returns to how many steps an expression would be compiled. If
// there are more than maxPattern, it returns any greater number. It does not
// expand repetitions for that.
func patternSteps(re *syntax.Regexp) int {
	steps := 1
	if re.Op == syntax.OpLiteral {
		steps = len(re.Rune)
	}
	for _, sub := range re.Sub {
		steps += patternSteps(sub)
	}
	if re.Op == syntax.OpRepeat {
		steps *= max(re.Min+1, re.Max, 1)
	}
	return min(steps, maxPattern+1)
}

// MatchPattern reports whether a text matches the regular expression of e, which
// has the operator matches or not matches and comes from [Parse]. It counts the
// work on the meter, also in the middle of a text that takes long.
func MatchPattern(e *grammar.MatchExpression, text string, m Meter) (bool, error) {
	p := e.Value.Converted.(*pattern)
	if p.steps <= maxQuick && p.steps*len(text) <= maxUnmetered {
		err := m.Spend(p.steps * len(text) / 64)
		return err == nil && p.MatchString(text), err
	}
	r := &meteredReader{text: text, meter: m, cost: max(p.steps/64, 1)}
	matches := p.MatchReader(r)
	return matches && r.err == nil, r.err
}

// A meteredReader reads a text, which ends early if the meter says so.
type meteredReader struct {
	text  string
	meter Meter
	cost  int // of one character
	err   error
}

// ReadRune implements io.RuneReader.
func (r *meteredReader) ReadRune() (char rune, size int, err error) {
	if r.text == "" || r.err != nil {
		return 0, 0, io.EOF
	}
	r.err = r.meter.Spend(r.cost)
	char, size = utf8.DecodeRuneInString(r.text)
	r.text = r.text[size:]
	return char, size, nil
}
