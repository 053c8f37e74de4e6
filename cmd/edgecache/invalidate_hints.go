package main

import (
	"fmt"
	"strings"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// note prints a hint, if there is one.
func note(g *cli.Globals, hint string) {
	if hint != "" {
		fmt.Fprintln(g.Stderr, term.Clean("note: "+hint))
	}
}

// hintText returns the node's hint, with its suggestion as arguments of the command. h may be nil.
func hintText(h *registry.Hint) string {
	if h == nil {
		return ""
	}
	var args []string
	for _, arg := range [][2]string{{"", h.Instead.Name}, {"--url ", h.Instead.URL}, {"--prefix ", h.Instead.Prefix}, {"--registry ", h.Instead.Registry}} {
		if arg[1] != "" {
			args = append(args, arg[0]+config.QuoteForShell(arg[1]))
		}
	}
	if h.Instead.All {
		args = append(args, "--all")
	}
	if len(args) == 0 {
		return h.Text
	}
	return h.Text + "; did you mean " + strings.Join(args, " ") + "?"
}
