package gossip

import (
	"strings"

	"github.com/edgecache/edgecache/internal/model/fault"
)

// notePredecessors sets the fault by which /readyz?synced=true holds up the next replacement.
func (d *driver) notePredecessors() {
	var names, ids []string
	for _, m := range d.core.Predecessors() {
		names, ids = append(names, m.Name), append(ids, m.ID.String()) // a name may be this node's own
	}
	if len(names) == 0 {
		d.predecessors.Store(nil)
		return
	}
	d.predecessors.Store(new(fault.WithRemedy(fault.Unsynced, "",
		"this node serves as usual, but it is not safe to replace the next member while the majority still counts "+strings.Join(someOf(names), ", "),
		"if that lasts, start what is down; if it is gone for good, run `edgecache forget "+strings.Join(ids, " ")+"`")))
}
