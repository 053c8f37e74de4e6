package http

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
)

// tellUnfiltered makes the header of an answer say that it lacks the work of
// filters that have failed. An answer may be made of many lookups, so it keeps what
// the header says of other filters.
func (c *call) tellUnfiltered(filters []string) {
	if len(filters) == 0 {
		return
	}
	var outcomes []string
	if said := c.ctx.Response.Header.Peek(headerFilter); len(said) > 0 {
		outcomes = strings.Split(string(said), ", ")
	}
	for _, name := range filters {
		at := slices.IndexFunc(outcomes, func(o string) bool { return strings.HasPrefix(o, name+"=") })
		if at < 0 {
			at, outcomes = len(outcomes), append(outcomes, "")
		}
		outcomes[at] = name + "=skipped"
	}
	c.setHeader(headerFilter, strings.Join(outcomes, ", "))
}

// unfilteredField returns the field of JSON that names filters that have failed, or
// "" if there are none.
func unfilteredField(filters []string) string {
	if len(filters) == 0 {
		return ""
	}
	b := []byte(`"unfiltered":`)
	for i, name := range filters {
		b = registry.AppendString(append(b, "[,"[min(i, 1)]), name)
	}
	return string(b) + "],"
}

// withField returns a JSON object that begins with a further field. The field ends
// with a comma.
func withField(field string, object pieces) pieces {
	return func(yield func(string) bool) {
		first := true
		object(func(piece string) bool {
			if first {
				piece, first = "{"+field+piece[1:], false
			}
			return yield(piece)
		})
	}
}
