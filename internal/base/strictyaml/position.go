package strictyaml

import "github.com/goccy/go-yaml/token"

// A position is a place in a text. If line is 0, the place is not known.
type position struct{ line, column int }

func positionOf(t *token.Token) position {
	if t == nil || t.Position == nil {
		return position{}
	}
	return position{t.Position.Line, t.Position.Column}
}
