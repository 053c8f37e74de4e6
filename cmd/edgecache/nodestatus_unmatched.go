package main

import (
	"fmt"
	"io"

	"github.com/edgecache/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/registry"
)

func printUnmatched(w io.Writer, list []registry.Unmatched) {
	for _, u := range list {
		line := fmt.Sprintf("no match yet: %s: %q", u.Key, u.Value)
		if u.Hint != "" {
			line += "; " + u.Hint
		}
		term.WriteWrapped(w, term.Clean(line))
	}
}
