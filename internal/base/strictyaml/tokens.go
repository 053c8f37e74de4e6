package strictyaml

import (
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/token"
)

// joinPlain joins words that the lexer has split at a colon. In a list in
// brackets, such as [10.0.0.1:9100], the lexer takes the part before the colon
// for a key. But a colon ends a key only if a space follows, or if the key is
// in quotes.
func joinPlain(tokens token.Tokens) token.Tokens {
	var open []token.Type // the brackets that are open
	out := make(token.Tokens, 0, len(tokens))
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		switch t.Type {
		case token.SequenceStartType, token.MappingStartType:
			open = append(open, t.Type)
		case token.SequenceEndType, token.MappingEndType:
			open = open[:max(len(open)-1, 0)]
		case token.MappingValueType:
			inList := len(open) > 0 && open[len(open)-1] == token.SequenceStartType
			if !inList || i+1 == len(tokens) || !isPlain(tokens[i+1]) || gap(t, tokens[i+1]) != 0 {
				break
			}
			before, rest := out[len(out)-1], tokens[i+1]
			if before.Type == token.SingleQuoteType || before.Type == token.DoubleQuoteType {
				break
			}
			t = token.String(":"+rest.Value, t.Origin+rest.Origin, t.Position)
			if isPlain(before) {
				out = out[:len(out)-1]
				t = token.String(before.Value+strings.Repeat(" ", gap(before, t))+t.Value, before.Origin+t.Origin, before.Position)
			}
			i++
		}
		out = append(out, t)
	}
	return out
}

func isPlain(t *token.Token) bool {
	switch t.Type {
	case token.StringType, token.IntegerType, token.FloatType, token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType,
		token.BoolType, token.NullType, token.InfinityType, token.NanType:
		return true
	}
	return false
}

// gap returns how many columns are between two consecutive tokens.
func gap(a, b *token.Token) int {
	if a.Position.Line != b.Position.Line {
		return 1
	}
	return max(b.Position.Column-a.Position.Column-utf8.RuneCountInString(a.Value), 0)
}
