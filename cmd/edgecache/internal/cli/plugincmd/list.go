package plugincmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// ListBuiltin prints the plugins that are built into this program. output is table or json.
func ListBuiltin(w io.Writer, output string) error {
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
