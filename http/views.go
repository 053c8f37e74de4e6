package http

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/http/face"
)

// Audience implements [face.Call].
func (c *call) Audience() face.Audience {
	c.noteView(false) // a view that is kept needs no lookup
	s := c.port.server
	var key strings.Builder
	key.WriteString(strconv.Itoa(s.reader.filterSet.Load().number) + " " + c.reads().String())
	filters := s.reader.filters()
	// Each request runs the filters itself, so a caller never gets another one's
	// verdicts. These parts only keep callers from replacing each other's body.
	for i := range filters {
		f := &filters[i]
		if f.Private {
			fmt.Fprintf(&key, " %s %q", c.ClientIP(), c.ClientToken())
		}
		for name := range strings.SplitSeq(f.Varies, ", ") {
			if value, ok := c.Header(name); ok && name != "authorization" {
				fmt.Fprintf(&key, " %s:%q", name, value)
			}
		}
		for _, name := range f.Parameters {
			if value, ok := c.Query(name); ok {
				fmt.Fprintf(&key, " %s=%q", name, value)
			}
		}
	}
	noted := s.readers.Sampling() && !c.waited || c.noCache()
	return face.Audience{Views: s.views, Key: key.String(), Filtered: len(filters) > 0, Noted: noted, Index: c.FiltersIndex()}
}
