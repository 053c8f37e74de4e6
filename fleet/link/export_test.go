package link

import (
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/fleet/roster"
)

// States returns what the roster has of the leaves with these names.
func (p *Parent) States(names ...string) string {
	var states []string
	for _, e := range p.book.Facts(roster.Question{Names: names}) {
		states = append(states, e.Name+":"+string(e.State))
	}
	slices.Sort(states)
	return strings.Join(states, " ")
}

// JudgeAt spares a test the grace.
func (p *Parent) JudgeAt(then time.Time) { p.book.Judge(then) }

// DialWith replaces TCP. It must be called before Open.
func (l *Leaf) DialWith(d dialer) { l.dialTCP = d }

// Copied counts the leaves in the copies of other members' books.
func (p *Parent) Copied() int { return len(p.copies.saved()) }
