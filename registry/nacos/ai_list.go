package nacos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

const (
	rollPage  = 100  // names on a page; Nacos gives no more
	rollPages = 1000 // pages at most
	rollTries = 3    // how often a list is read that changes while it is read
)

// A roll is the list of all names at one moment.
type roll struct {
	names []string          // sorted
	ids   map[string]string // Nacos's own id of each name; "" if it gives none
}

// List implements [registry.Lister].
func (c *Catalog) List(ctx context.Context) ([]string, error) {
	l, err := c.listed(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	return slices.Clone(l.names), nil
}

// WatchList implements [registry.ListWatcher]. It lists the names at regular
// times.
func (c *Catalog) WatchList(ctx context.Context, emit func(names []string)) error {
	put := watch.Lists(emit)
	poll := func() error {
		l, err := c.listed(ctx, time.Now())
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil {
			put(l.names)
		}
		return err
	}
	for {
		if err := watch.Poll(ctx, poll); err != nil {
			return err
		}
		if err := c.source.rest(ctx, nil); err != nil {
			return err
		}
	}
}

// listed returns a list that was asked for not before began. Callers that wait
// at the same time share one.
func (c *Catalog) listed(ctx context.Context, began time.Time) (*roll, error) {
	return c.listings.Get(ctx, watch.Need[roll]{Since: began}, c.download)
}

func (c *Catalog) download(ctx context.Context) (*roll, error) {
	var denied error
	for _, path := range []string{c.kind.admin + "/list", c.kind.search} {
		ids, err := c.steady(ctx, path)
		if err == nil {
			return &roll{ids: ids, names: append([]string{}, slices.Sorted(maps.Keys(ids))...)}, nil
		}
		switch {
		case isForbidden(err):
			denied = err
		case !errors.Is(err, registry.ErrNotFound):
			return nil, err
		}
	}
	if denied != nil {
		return nil, &registry.UpstreamError{Registry: c.options.Name, Status: http.StatusForbidden, Err: fmt.Errorf(
			"the names of %ss cannot be listed with these rights, only looked up; the right to read the namespace %q in the admin API, or Nacos 3.3 expected: %w",
			c.kind.noun, c.options.Namespace, reason(denied))}
	}
	return nil, &registry.UpstreamError{Registry: c.options.Name, Status: http.StatusNotFound,
		Err: fmt.Errorf("the server has no list of %ss; Nacos 3.0 or later expected", c.kind.noun)}
}

// steady reads all pages of a list. If names come or go meanwhile, others move to
// pages that were read already, so it begins again.
func (c *Catalog) steady(ctx context.Context, path string) (map[string]string, error) {
	for range rollTries {
		ids, whole, err := c.pages(ctx, path)
		if err != nil || whole {
			return ids, err
		}
	}
	return nil, c.client.upstream(ctx, fmt.Errorf("%s: the list changes while it is read, or has names twice", path))
}

func (c *Catalog) pages(ctx context.Context, path string) (ids map[string]string, whole bool, err error) {
	ids = map[string]string{}
	query := url.Values{"namespaceId": {c.options.Namespace}, "pageSize": {strconv.Itoa(rollPage)}}
	if path == c.kind.admin+"/list" {
		query.Set("search", "blur") // which has to be said for agents; without a name, it finds all
		query.Set(c.kind.nameKey, "")
	}
	total := 0
	for number := 1; ; number++ {
		var page struct {
			TotalCount *int
			PageItems  []struct{ ID, Name, AgentName string }
		}
		query.Set("pageNo", strconv.Itoa(number))
		if err := c.client.getJSON(ctx, path, query, true, &page); err != nil {
			return nil, false, err
		}
		switch {
		case page.TotalCount == nil:
			return nil, false, c.client.upstream(ctx, fmt.Errorf("%s: the page has no totalCount", path))
		case *page.TotalCount > rollPage*rollPages:
			return nil, false, c.client.upstream(ctx, fmt.Errorf("%s: %d names; at most %d expected", path, *page.TotalCount, rollPage*rollPages))
		case number > 1 && *page.TotalCount != total:
			return nil, false, nil
		}
		total = *page.TotalCount
		for _, item := range page.PageItems {
			ids[item.Name+item.AgentName] = item.ID // one of the names is empty
		}
		if len(page.PageItems) == 0 || number*rollPage >= total {
			return ids, len(ids) == total, nil
		}
	}
}
