package adapter

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// closeUnused closes the instances that have had no call for long, and returns the size of
// their memories. A few stay warm for the next lookups, unless they occupy a connection.
func (g *generation) closeUnused(now time.Time) (bytes uint64) {
	select {
	case g.places <- struct{}{}: // so that the generation does not end meanwhile
		defer func() { <-g.places }()
	default:
		return 0 // all instances are working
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
		bytes += uint64(i.Guest.Memory().Size())
		i.Close()
	}
	return bytes
}
