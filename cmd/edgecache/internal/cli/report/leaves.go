package report

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

func Ago(t time.Time) string { return term.Short(max(time.Since(t), time.Second)) + " ago" }

func RefusedName(r *registry.RefusedLeaf) string { return cmp.Or(r.Name, "(no name)") }

// FirstLeaves is how many leaves `members` shows.
const FirstLeaves = 20

func SomeLeaves(g *registry.LeafPluginGroup) string {
	names := strings.Join(g.Names, ", ")
	if more := g.Leaves - len(g.Names); more > 0 {
		return fmt.Sprintf("%s and %d more", names, more)
	}
	return names
}
