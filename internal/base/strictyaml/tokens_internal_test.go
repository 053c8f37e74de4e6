package strictyaml

import (
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Once the lexer keeps such a word whole, joinPlain can go.
func TestGoYAMLSplitsAWordAtItsColonInAListInBrackets(t *testing.T) {
	whole := func(tokens token.Tokens) bool {
		return slices.ContainsFunc(tokens, func(t *token.Token) bool { return t.Value == "10.0.0.1:9100" })
	}
	tokens := lexer.Tokenize("{targets: [10.0.0.1:9100]}")
	if whole(tokens) {
		t.Error("the lexer keeps the word whole")
	}
	if !whole(joinPlain(tokens)) {
		t.Error("the word is not joined")
	}
}

// Document.syntaxError has nothing but these texts to go by.
func TestGoYAMLHasKnownWordsForWrongIndentationAndTabs(t *testing.T) {
	for text, want := range map[string]string{
		"a: 'x'\n  b: 2\n": "map key-value is pre-defined",
		"a:\n\tb: 1\n":     "'\t' that cannot start",
	} {
		if _, err := parser.ParseBytes([]byte(text), 0); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
