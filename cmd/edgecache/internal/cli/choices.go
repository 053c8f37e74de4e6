package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

var Outputs = []string{"table", "json"}

// FlagValues has the flags that take one of a few words, and these words.
var FlagValues = map[string][]string{
	"get --health":      {"passing", "warning", "any"},
	"get --kind":        {"service", "agent", "mcp"},
	"get --view":        {"record", "document", "addresses"},
	"invalidate --mode": {"soft", "verify", "hard"},
	"invalidate --wait": {"local", "quorum", "all", "fleet"},
	"list --kind":       {"service", "agent", "mcp"},
	"watch --health":    {"passing", "warning", "any"},
	"watch --kind":      {"service", "agent", "mcp"},
	"plugin new --kind": {"filter", "handler", "adapter"},
	"plugin new --lang": {"js", "go", "rust", "as", "c"},
}

// choicesOf returns the words that a flag takes, or nil if it takes others too.
func choicesOf(cmd *cobra.Command, flag string) []string {
	if flag == "output" {
		return Outputs
	}
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	return FlagValues[path+" --"+flag]
}
