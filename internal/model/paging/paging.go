// Package paging goes through a list of names page by page.
package paging

import (
	"cmp"
	"iter"

	"github.com/edgecache/edgecache/registry"
)

// defaultLimit is how many names a page has if the query does not say.
const defaultLimit = 4096

// Names returns the pages of the list that q describes, each as read returns it.
// There is at least one page, so that the caller learns the index and the age of
// an empty list. An error is the last thing that comes. q.Limit is the size of a
// page, and may be 0.
func Names(q registry.NamesQuery, read func(*registry.NamesQuery) (registry.NamesPage, error)) iter.Seq2[registry.NamesPage, error] {
	q.Limit = cmp.Or(q.Limit, defaultLimit)
	return func(yield func(registry.NamesPage, error) bool) {
		for next := q; ; {
			page, err := read(&next)
			if !yield(page, err) || err != nil || !page.More || len(page.Rows) == 0 {
				return
			}
			next.After = page.Rows[len(page.Rows)-1].Name
		}
	}
}
