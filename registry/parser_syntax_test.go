package registry_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestTheUsualMistakesInJSONAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"[\n  // all\n]":        "line 2, column 3: JSON has no comments",
		"[] /* none */":         "line 1, column 4: JSON has no comments",
		"{\"services\": # a\n":  "line 1, column 14: JSON has no comments",
		"{\"services\":\u00a0[": "line 1, column 13: U+00A0, which only looks like a space",
		"[{“name”: 1}]":         `line 1, column 3: '“' is no quote in JSON`,
		"[{\"name\": \"a\",\n}": "line 2, column 1: JSON allows no comma before }",
		`[{"name": "it'`:        "unexpected end",
		`[{"name": "a,]`:        "unexpected end",
	} {
		if _, err := registry.ParseRecords([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
