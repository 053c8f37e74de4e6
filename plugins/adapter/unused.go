package adapter

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// closeUnused closes the instances that have had no call for long. A few stay warm for
// the next lookups, unless they occupy a connection.
func (g *generation) closeUnused(now time.Time) {
	select {
	case g.places <- struct{}{}: // so that the generation does not end meanwhile
		defer func() { <-g.places }()
	default:
		return // all instances are working
	}
	var unused []*instance
	g.mu.Lock()
	spare := len(g.idle) - g.options.warm()
	g.idle = slices.DeleteFunc(g.idle, func(i *instance) bool {
		staysWarm := len(unused) >= spare && i.Descriptors.Len() == 0
		if staysWarm || now.Sub(i.worked) < guest.UnusedFor {
			return false
		}
		unused = append(unused, i)
		return true
	})
	g.mu.Unlock()
	for _, i := range unused {
		i.Close()
	}
}
