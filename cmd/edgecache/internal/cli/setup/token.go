package setup

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Token is an entry of a port's list `tokens`.
type Token struct {
	Name, SHA256             string
	Scopes, Registries, Read []string
}

// Tokens are the tokens that a node accepts.
type Tokens struct {
	HTTP, Admin []Token
	Leaves      []string // the names of those that leaves may use; none: all
	Successors  []string // the hashes that stand for some of them too, during a rotation
	Present
}

// NewSecret returns a token or a cluster key with 260 random bits.
func NewSecret() string { return strings.ToLower(rand.Text() + rand.Text()) }

// Hash returns a token as the configuration has it.
func Hash(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// Entry returns a token's line for the list `tokens` of a port.
func Entry(name, token string, scopes, registries, read []string) string {
	return entry(Token{Name: name, SHA256: Hash(token), Scopes: scopes, Registries: registries, Read: read})
}

func entry(t Token) string {
	text := fmt.Sprintf("- {name: %q, sha256: %q, scopes: [%s]", t.Name, t.SHA256, strings.Join(t.Scopes, ", "))
	if len(t.Registries) > 0 {
		text += ", registries: " + list(t.Registries)
	}
	if len(t.Read) > 0 {
		text += ", read: " + list(t.Read)
	}
	return text + "}"
}

// entries returns the lines of a list `tokens`, each behind a line break.
func entries(tokens []Token) (text string) {
	for _, t := range tokens {
		text += "\n    " + entry(t)
	}
	return text
}

func hashed(name, token, scope string) Token {
	return Token{Name: name, SHA256: Hash(token), Scopes: []string{scope}}
}

// ownTokens returns the tokens that init makes for a node. The data port also
// takes the admin's token, for load tests.
func ownTokens(leaf, admin string) Tokens {
	return Tokens{
		HTTP:   []Token{hashed("leaf", leaf, "read"), hashed("admin", admin, "read")},
		Admin:  []Token{hashed("admin", admin, "admin")},
		Leaves: []string{"leaf"},
	}
}

// parentTokens returns the tokens of a parent. It serves the clients of the members,
// but neither their leaves nor their operators.
func parentTokens(members Tokens, leaf, admin string) Tokens {
	own := ownTokens(leaf, admin)
	for _, t := range members.HTTP {
		if t.Name == "leaf" && len(t.Registries) > 0 { // the mirrors that leaves may invalidate
			own.HTTP[0].Scopes, own.HTTP[0].Registries = t.Scopes, t.Registries
		}
		if t.Name != "leaf" && t.Name != "admin" && !slices.Contains(members.Leaves, t.Name) {
			own.HTTP = append(own.HTTP, t)
		}
	}
	return own
}

// accept reports whether one of the node's lists has a token, or will have it after a rotation.
func (t Tokens) accept(list []Token, token string) bool {
	return accepts(list, token) || slices.Contains(t.Successors, Hash(token))
}

// accepts reports whether a list has a token.
func accepts(tokens []Token, token string) bool {
	return slices.ContainsFunc(tokens, func(t Token) bool { return strings.EqualFold(t.SHA256, Hash(token)) })
}

// list returns texts as a list in YAML, whose escapes include those of Go.
func list(texts []string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		quoted[i] = strconv.Quote(text)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
