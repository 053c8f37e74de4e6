package nacos

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

const (
	// pageSize is large, because names may come and go between two pages.
	pageSize = 20_000
	maxPages = 100
)

// A listing is the list of all names at one moment.
type listing struct {
	names []string // sorted, without repetitions
}

// List returns the names of all services in the group, or in all groups.
func (s *Source) List(ctx context.Context) ([]string, error) {
	l, err := s.listed(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	return slices.Clone(l.names), nil // the caller owns it
}

// exists reports whether Nacos lists a name, at a time not before began.
func (s *Source) exists(ctx context.Context, name string, began time.Time) (bool, error) {
	l, err := s.listed(ctx, began)
	if err != nil {
		return false, err
	}
	_, found := slices.BinarySearch(l.names, name)
	return found, nil
}

// listed returns a list that was asked for not before began. Callers that wait
// at the same time share one.
func (s *Source) listed(ctx context.Context, began time.Time) (*listing, error) {
	return s.listings.Get(ctx, watch.Need[listing]{Since: began}, s.download)
}

func (s *Source) download(ctx context.Context) (*listing, error) {
	l := &listing{}
	err := s.choose(ctx, func(ctx context.Context) (err error) {
		if s.options.Group == allGroups { // over gRPC, each list is of one group
			l.names, err = s.pages(ctx, s.pageHTTP)
			return err
		}
		l.names, err = s.pages(ctx, s.pageRPC)
		return err
	}, func(ctx context.Context) (err error) {
		l.names, err = s.pages(ctx, s.pageHTTP)
		return err
	})
	if err != nil {
		return nil, err
	}
	return l, nil
}

// A pager returns the services of a page, and how many there are on all pages.
type pager func(ctx context.Context, number int) ([]service, int, error)

// pages reads all pages of a list. If services come or go meanwhile, others move to
// pages that were read already, so it begins again.
func (s *Source) pages(ctx context.Context, page pager) ([]string, error) {
	for range rollTries {
		services, whole, err := s.pagesOnce(ctx, page)
		if err != nil {
			return nil, err
		}
		if !whole {
			continue
		}
		names := []string{}
		for srv := range services {
			if name, covered := s.options.nameOf(srv); covered {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return slices.Compact(names), nil
	}
	return nil, s.client.upstream(ctx, errors.New("the list of services changes while it is read, or its pages repeat"))
}

func (s *Source) pagesOnce(ctx context.Context, page pager) (found map[service]bool, whole bool, err error) {
	found = map[service]bool{}
	for read, total, number := 0, 0, 1; ; number++ {
		services, all, err := page(ctx, number)
		if err != nil {
			return nil, false, err
		}
		if number > 1 && all != total || slices.ContainsFunc(services, func(srv service) bool { return found[srv] }) {
			return nil, false, nil
		}
		for _, srv := range services {
			found[srv] = true
		}
		switch read, total = read+len(services), all; {
		case read >= all:
			return found, true, nil
		case len(services) == 0, number == maxPages:
			return nil, false, s.client.upstream(ctx, errors.New("the list of services ended before all of them"))
		}
	}
}

// A namesPage is a page of a list of services, in the form of any API.
type namesPage struct {
	TotalCount, Count      *int
	PageItems, ServiceList []struct{ Name, GroupName string }
	ServiceNames           []string // gRPC; these lists are of one group
	Services, Doms         []string // v2 and v1
}

// services returns the services of a page in the given group, and how many there
// are on all pages.
func (p *namesPage) services(group string) ([]service, int, error) {
	count := cmp.Or(p.TotalCount, p.Count)
	if count == nil {
		return nil, 0, errors.New("the list of services has no count")
	}
	var out []service
	for _, item := range slices.Concat(p.PageItems, p.ServiceList) {
		out = append(out, service{item.GroupName, item.Name})
	}
	for _, name := range slices.Concat(p.ServiceNames, p.Services, p.Doms) {
		srv := service{group, name}
		if own, rest, found := strings.Cut(name, groupEnd); found {
			srv = service{own, rest}
		}
		out = append(out, srv)
	}
	return out, *count, nil
}

func (s *Source) pageRPC(ctx context.Context, number int) ([]service, int, error) {
	var p namesPage
	err := s.client.call(ctx, "ServiceListRequest", serviceRequest{
		Namespace: s.options.Namespace, GroupName: s.options.Group, PageNo: number, PageSize: pageSize,
	}, &p)
	if err != nil {
		return nil, 0, err
	}
	services, count, err := p.services(s.options.Group)
	return services, count, s.client.upstream(ctx, err)
}

// A listAPI is a place of a list of services in the HTTP API.
type listAPI struct {
	path   string
	inData bool // the answer is in the field data
}

var (
	groupListAPIs = []listAPI{{"/v3/admin/ns/service/list", true}, {"/v2/ns/service/list", true}, {"/v1/ns/service/list", false}}
	allListAPIs   = []listAPI{{"/v3/admin/ns/service/list", true}, {"/v1/ns/catalog/services", false}}
)

func (s *Source) pageHTTP(ctx context.Context, number int) ([]service, int, error) {
	query := url.Values{"namespaceId": {s.options.Namespace}, "pageNo": {strconv.Itoa(number)}, "pageSize": {strconv.Itoa(pageSize)}}
	apis := allListAPIs
	if group := s.options.Group; group != allGroups {
		apis = groupListAPIs
		query.Set("groupNameParam", group) // v3; it also finds groups of which this is a part
		query.Set("groupName", group)      // v2 and v1
	}
	for _, api := range apis {
		var p namesPage
		err := s.client.getJSON(ctx, api.path, query, api.inData, &p)
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, 0, err
		}
		services, count, err := p.services(s.options.Group)
		return services, count, s.client.upstream(ctx, err)
	}
	return nil, 0, s.noAPI()
}
