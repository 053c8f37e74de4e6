package main

import (
	"fmt"
	"io"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// printUnmatched prints the values of one key together, because a key may list many networks.
func printUnmatched(w io.Writer, list []registry.Unmatched) {
	for len(list) > 0 {
		first := list[0]
		line := fmt.Sprintf("no match yet: %s: %q", first.Key, first.Value)
		for list = list[1:]; len(list) > 0 && list[0].Key == first.Key && list[0].Hint == first.Hint; list = list[1:] {
			line += fmt.Sprintf(", %q", list[0].Value)
		}
		if first.Hint != "" {
			line += "; " + first.Hint
		}
		term.WriteWrapped(w, term.Clean(line))
	}
}
