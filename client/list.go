package client

import (
	"context"
	"iter"
	"net/url"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A ListQuery narrows a list of names. The zero ListQuery asks for all.
type ListQuery struct {
	Registry string
	Prefix   string
	Kind     registry.Kind
	Limit    int    // rows a page, at most 1000; 0: the node's default
	Cursor   string // from an earlier page; "": begin at the start
}

// A ListPage is one page of names in byte order.
type ListPage struct {
	Services []registry.NameRow `json:"services"`
	Index    uint64             `json:"index"` // when the list last changed
	AgeMS    int64              `json:"age_ms"`
	Stale    bool               `json:"stale"`
	Frozen   bool               `json:"frozen,omitempty"` // it is stale only because a freeze adds names
	Complete bool               `json:"complete"`         // false: a registry cannot list its names, or has not done so yet
	Cursor   string             `json:"cursor,omitempty"` // for the next page; "": this is the last one
}

// Age returns the time since the registries last confirmed the list.
func (p ListPage) Age() time.Duration { return time.Duration(p.AgeMS) * time.Millisecond }

// ListPage returns the page of names at q.Cursor.
func (c *Client) ListPage(ctx context.Context, q ListQuery) (ListPage, error) {
	v := url.Values{}
	set(v, "prefix", q.Prefix)
	set(v, "kind", string(q.Kind))
	set(v, "cursor", q.Cursor)
	setUint(v, "limit", uint64(max(q.Limit, 0)))
	path := "/v1/services"
	if q.Registry != "" {
		path = "/v1/registries/" + url.PathEscape(q.Registry) + "/services"
	}
	var page ListPage
	_, err := c.call(ctx, call{purpose: toRead, path: path, query: v}, &page)
	return page, err
}

// List returns the names on all pages, beginning at q.Cursor. After an error it
// ends.
func (c *Client) List(ctx context.Context, q ListQuery) iter.Seq2[registry.NameRow, error] {
	return walk(func(cursor string) ([]registry.NameRow, string, error) {
		if cursor != "" {
			q.Cursor = cursor
		}
		page, err := c.ListPage(ctx, q)
		return page.Services, page.Cursor, err
	})
}

// An EntriesQuery narrows a list of cached entries.
type EntriesQuery struct {
	Registry string
	Prefix   string
	State    string // fresh, stale or negative; "": any
	Limit    int    // rows a page; 0: the node's default
	Explain  bool   // the rows of entries in memory have an Account
}

// Entries returns the entries that the node has cached. After an error it ends.
func (c *Client) Entries(ctx context.Context, q EntriesQuery) iter.Seq2[registry.EntryRow, error] {
	return walk(func(cursor string) ([]registry.EntryRow, string, error) {
		v := url.Values{}
		set(v, "registry", q.Registry)
		set(v, "prefix", q.Prefix)
		set(v, "state", q.State)
		if q.Explain {
			v.Set("explain", "true")
		}
		set(v, "cursor", cursor)
		if q.Limit > 0 {
			v.Set("limit", strconv.Itoa(q.Limit))
		}
		var page struct {
			Entries []registry.EntryRow `json:"entries"`
			Cursor  string              `json:"cursor"`
		}
		_, err := c.call(ctx, call{path: "/v1/entries", query: v}, &page)
		return page.Entries, page.Cursor, err
	})
}

// MostRead returns the entries in the node's memory that have the most hits, at most 1000. The
// node passes over all its entries for that.
func (c *Client) MostRead(ctx context.Context, limit int) (registry.FoundEntries, error) {
	var found registry.FoundEntries
	_, err := c.call(ctx, call{path: "/v1/entries/search", query: url.Values{"sort": {"-hits"}, "limit": {strconv.Itoa(limit)}}}, &found)
	return found, err
}

// Busiest returns the clients and the keys with the most reads in the last hour, up to limit
// of each. in is a registry, or "" for all. Busiest needs the admin port.
func (c *Client) Busiest(ctx context.Context, in string, limit int) (registry.Busiest, error) {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	if in != "" {
		query.Set("registry", in)
	}
	var busiest registry.Busiest
	_, err := c.call(ctx, call{path: "/v1/busiest", query: query}, &busiest)
	return busiest, err
}

// walk returns the rows of all pages that fetch returns. It calls fetch with ""
// first, and then with the cursor of the last page.
func walk[T any](fetch func(cursor string) ([]T, string, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for cursor := ""; ; {
			rows, next, err := fetch(cursor)
			if err != nil {
				var zero T
				yield(zero, err)
				return
			}
			for _, row := range rows {
				if !yield(row, nil) {
					return
				}
			}
			if next == "" || next == cursor {
				return
			}
			cursor = next
		}
	}
}
