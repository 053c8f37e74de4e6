package mcp

import "fmt"

const (
	mostPages = 20_000 // of one scan, or of the changes
	// A registry that filters after paging has empty pages in the middle of a
	// list. One that counts on for ever has nothing else after the end.
	mostEmpty = 1000
)

// pages follows the cursors of one list.
type pages struct {
	seen   map[string]bool // the cursors so far
	empty  int             // how many empty pages came last
	unread error           // why the first entry cannot be read, as long as none can
	read   bool            // an entry could be read, or the list was begun before a restart
}

// turn checks a page and the cursor of the next one. It removes a cursor that
// leads nowhere: some registries give one on the last page, too, and then an
// empty page with the same.
func (p *pages) turn(a *answer) error {
	if p.empty++; len(a.elements)+len(a.broken) > 0 {
		p.empty = 0
	}
	if p.read = p.read || len(a.elements) > 0; p.read {
		p.unread = nil
	} else if p.unread == nil && len(a.broken) > 0 {
		p.unread = a.broken[0]
	}
	switch {
	case a.next == "":
	case p.empty > 0 && p.seen[a.next], p.empty >= mostEmpty:
		a.next = ""
	case p.seen[a.next]:
		return fmt.Errorf("the registry leads in a circle: the cursor %.80q came twice", a.next)
	case len(p.seen) >= mostPages:
		return fmt.Errorf("the registry's list has no end: there is more after %d pages", mostPages)
	case p.seen == nil:
		p.seen = map[string]bool{a.next: true}
	default:
		p.seen[a.next] = true
	}
	return nil
}
