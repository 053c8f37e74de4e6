package plugincmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/builtin"
	"github.com/edgecache/edgecache/internal/term"
)

func pluginListCommand(std streams) *cobra.Command {
	builtIn, output := false, ""
	c := &cobra.Command{
		Use:   "list --builtin",
		Short: "List the plugins that are built into this program",
		Long: "List the plugins that are built into this program. A configuration runs one with `plugin: builtin:NAME`. The first\n" +
			"language is that of the built-in module.",
		Example: "  edgecache plugin list --builtin\n  edgecache plugin list --builtin -o json",
		Args:    term.Args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !builtIn {
				return term.Usage(cmd, errors.New("--builtin expected; edgecache status shows the plugins that a node runs"))
			}
			if output != "table" && output != "json" {
				return term.Usage(cmd, fmt.Errorf("--output %s: table or json expected", output))
			}
			return listBuiltin(std.out, output)
		},
	}
	c.Flags().BoolVar(&builtIn, "builtin", false, "list the built-in plugins")
	c.Flags().StringVarP(&output, "output", "o", "table", "table or json")
	return c
}

func listBuiltin(w io.Writer, output string) error {
	list, err := builtin.List()
	if err != nil {
		return err
	}
	if output == "json" {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(list)
	}
	t := term.NewTable("NAME", "KIND", "LANGUAGES", "WHAT IT DOES")
	for _, p := range list {
		t.Row(p.Name, p.Kind, strings.Join(p.Languages, ","), p.Summary)
	}
	if err := t.Print(w); err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, "next: edgecache plugin inspect builtin:NAME, or edgecache plugin new --from NAME")
	return err
}
