package httpjson

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

const (
	maxPages        = 10_000
	maxItems        = 1_000_000
	defaultMaxBytes = 32 << 20
)

// A lister lets one caller at a time fetch the list. Waiting callers share the
// result of a fetch that began after their call. The registry may have answered an
// earlier one before the change that they want to see.
type lister struct {
	sequence atomic.Uint64
	turn     chan struct{} // holds a value while a caller fetches the list; protects the fields below

	began   uint64        // sequence at the start of the last fetch
	at      time.Time     // of that start
	took    time.Duration // how long it lasted
	through bool          // whether it asked for the registry's latest state
	err     error         // the error of that fetch
	good    *listing
	skipped int // number of items without a name in the last listing
}

// reuseFactor says for how many times the duration of its fetch a list is used again.
const reuseFactor = 10

// reuses reports whether the last list may answer a lookup that came after it. A node that
// loads or renews all names would otherwise fetch the list for every few of them. This node's
// own clients get a new one, but peers and leaves may not. Only a new one proves an absence.
// The caller has the turn.
func (l *lister) reuses(ctx context.Context, name string) bool {
	recent := l.err == nil && time.Since(l.at) < reuseFactor*l.took
	newEnough := !registry.IsReadThrough(ctx) || l.through && l.at.After(registry.WantedSince(ctx))
	usable := recent && newEnough && !watch.InUse(ctx)
	return usable && name != "" && l.good.items[name] != nil
}

// A listing is a complete list. It is never changed.
type listing struct {
	items        map[string][]json.RawMessage
	etag, date   string            // of a list of one page
	sum          [sha256.Size]byte // of the body of the first page
	pages        int
	wishes       registry.Freshness
	evidence     registry.Evidence // of the worst page
	skipped      int
	skippedFirst error
}

func (l *listing) sortedNames() []string { return slices.Sorted(maps.Keys(l.items)) }

// listing returns a list whose fetch began after this call.
func (s *Source) listing(ctx context.Context) (*listing, error) { return s.listingFor(ctx, "") }

// listingFor is listing for the lookup of a name, for which an earlier list may do.
func (s *Source) listingFor(ctx context.Context, name string) (*listing, error) {
	l := &s.list
	came := l.sequence.Add(1)
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, s.ended(ctx)
	}
	defer func() { <-l.turn }()
	if l.began > came && (l.through || !registry.IsReadThrough(ctx)) {
		registry.Spare(ctx)
		if l.err == nil {
			registry.Attest(ctx, l.good.evidence)
		}
		return l.good, l.err
	}
	if l.reuses(ctx, name) && registry.Attest(ctx, l.good.evidence.And(registry.Evidence{Asked: l.at})) {
		registry.Spare(ctx)
		return l.good, nil
	}
	began, at := l.sequence.Add(1), time.Now()
	got, err := s.fetchList(ctx, l.good)
	if err != nil && ctx.Err() != nil {
		return nil, err // this caller's context ended; that says nothing for the next one
	}
	l.began, l.at, l.took, l.through, l.err = began, at, time.Since(at), registry.IsReadThrough(ctx), err
	if err != nil {
		return nil, err
	}
	l.good = got
	if got.skipped != l.skipped {
		l.skipped = got.skipped
		s.options.Logger.Warn("items of the list have no name and are left out",
			"registry", s.options.Name, "items", got.skipped, "first", got.skippedFirst)
	}
	return got, nil
}

// fetchList fetches all pages. It returns good itself if nothing changed.
func (s *Source) fetchList(ctx context.Context, good *listing) (*listing, error) {
	got := &listing{items: map[string][]json.RawMessage{}}
	path, left := s.options.List, s.maxBytes()
	seen := map[string]bool{}
	for path != "" {
		if seen[path] || got.pages == maxPages {
			return nil, s.unreadable("", fmt.Errorf("next: after page %d the list leads to %s", got.pages, jsonfields.Short(path)))
		}
		seen[path] = true
		req := s.request(ctx, path, "")
		if good != nil && s.options.Next == "" {
			req.ETag, req.LastModified = good.etag, good.date
		}
		resp, err := s.client.Get(ctx, req)
		switch up, _ := errors.AsType[*registry.UpstreamError](err); {
		case errors.Is(err, registry.ErrNotModified):
			same := *good
			same.wishes, same.evidence = same.wishes.Renewed(resp.Wishes), resp.Evidence
			return &same, nil
		case up != nil && (up.Status == http.StatusNotFound || up.Status == http.StatusGone):
			return nil, &registry.UpstreamError{Registry: s.options.Name, Status: up.Status, Err: fmt.Errorf("there is no list: %w", up.Err)}
		case err != nil:
			return nil, err
		}
		if left -= int64(len(resp.Body)); left < 0 {
			return nil, s.unreadable("", fmt.Errorf("list: larger than the cap of %s", registry.Size(s.maxBytes())))
		}
		if good != nil && s.options.Next == "" && sha256.Sum256(resp.Body) == good.sum {
			same := *good
			same.validate(resp)
			same.evidence = resp.Evidence
			return &same, nil
		}
		got.evidence = got.evidence.And(resp.Evidence)
		if path, err = s.page(got, resp); err != nil {
			return nil, s.unreadable("", fmt.Errorf("list: %w", err))
		}
	}
	return got, nil
}

func (s *Source) maxBytes() int64 {
	if s.options.MaxBytes > 0 {
		return int64(s.options.MaxBytes)
	}
	return defaultMaxBytes
}

// validate keeps the validators of a list with one page, so that the next
// request can be conditional.
func (l *listing) validate(resp *fetch.Response) {
	l.etag, l.date, l.wishes = resp.ETag, "", resp.Wishes
	if datesChange(resp) {
		l.date = resp.LastModified
	}
}

// page adds one page and returns the path of the next one, "" after the last.
func (s *Source) page(l *listing, resp *fetch.Response) (string, error) {
	data, err := checkJSON(resp.Body, resp.MediaType)
	if err != nil {
		return "", err
	}
	if l.pages == 0 {
		l.sum = sha256.Sum256(resp.Body)
		l.validate(resp)
	}
	l.pages++
	items, err := s.itemsOf(data)
	if err != nil {
		return "", fmt.Errorf("items: %w", err)
	}
	count := 0
	err = jsonfields.Each(items, func(key string, raw json.RawMessage) error {
		count++
		name, err := s.itemName(key, raw)
		if err != nil {
			l.skip(fmt.Errorf("items[%d]: %w", count-1, err))
			return nil
		}
		return l.add(name, bytes.Clone(raw))
	})
	switch {
	case err != nil:
		return "", err
	case count > 0 && len(l.items) == 0: // no item has a name, so item_name is probably wrong
		return "", l.skippedFirst
	}
	next, err := s.next(data, resp)
	if err != nil {
		return "", fmt.Errorf("next: %w", err)
	}
	return next, nil
}

// itemsOf returns the list or object of services in a page.
func (s *Source) itemsOf(data json.RawMessage) (json.RawMessage, error) {
	p := jsonfields.MustPointer(s.options.Items)
	if len(p) == 0 && s.mapping.native && jsonfields.KindOf(data) == '{' {
		if services, err := (jsonfields.Pointer{"services"}).Raw(data); err == nil && jsonfields.KindOf(services) == '[' {
			return services, nil // this is edgecache's own form of a list
		}
	}
	items, err := p.Raw(data)
	if err != nil {
		return nil, err
	}
	switch jsonfields.KindOf(items) {
	case '[', '{':
		return items, nil
	case 'n':
		return json.RawMessage("[]"), nil // some servers write an empty list as null
	}
	return nil, fmt.Errorf("%s: a list or an object expected, found %s", p, jsonfields.Short(string(items)))
}

// itemName returns the name of an item. That is the value at item_name. Without
// item_name it is the item's key in an object, the item itself if it is a text,
// or its field name.
func (s *Source) itemName(key string, raw json.RawMessage) (string, error) {
	p := jsonfields.MustPointer(s.options.ItemName)
	switch {
	case len(p) > 0:
	case key != "":
		return key, nil
	case jsonfields.KindOf(raw) == '"':
		return nameOf(raw)
	default:
		p = jsonfields.Pointer{"name"}
	}
	at, err := p.Raw(raw)
	if err != nil {
		return "", fmt.Errorf("item_name: %w", err)
	}
	name, err := nameOf(at)
	if err != nil {
		return "", fmt.Errorf("item_name: %s: %w", p, err)
	}
	return name, nil
}

// skip notes an item that is left out because it has no name.
func (l *listing) skip(err error) {
	l.skipped++
	if l.skippedFirst == nil {
		l.skippedFirst = err
	}
}

// add adds an item under the name that the registry has for it.
func (l *listing) add(name string, raw json.RawMessage) error {
	if len(l.items) >= maxItems {
		return fmt.Errorf("more than %d items", maxItems)
	}
	l.items[name] = append(l.items[name], raw)
	return nil
}

// next returns the URL of the next page, absolute or below the address.
func (s *Source) next(data json.RawMessage, resp *fetch.Response) (string, error) {
	var said string
	switch s.options.Next {
	case "":
		return "", nil
	case nextLink:
		said = linkNext(resp.Header.Values("Link"))
	default:
		raw, err := jsonfields.MustPointer(s.options.Next).Raw(data)
		if errors.Is(err, jsonfields.ErrNowhere) || err == nil && jsonfields.KindOf(raw) == 'n' {
			return "", nil
		}
		if err == nil {
			err = json.Unmarshal(raw, &said)
		}
		if err != nil {
			return "", fmt.Errorf("%s: a text expected, found %s", s.options.Next, jsonfields.Short(string(raw)))
		}
	}
	if said == "" {
		return "", nil
	}
	if s.options.NextParam != "" {
		mark := "?"
		if strings.Contains(s.options.List, "?") {
			mark = "&"
		}
		return s.options.List + mark + url.QueryEscape(s.options.NextParam) + "=" + url.QueryEscape(said), nil
	}
	base, err := url.Parse(resp.URL)
	if err != nil {
		return "", err
	}
	next, err := base.Parse(said)
	if err != nil {
		return "", fmt.Errorf("%q: a URL expected", jsonfields.Short(said))
	}
	next.Fragment = ""
	return next.String(), nil
}

// linkNext returns the target with rel=next in the Link headers, or "".
func linkNext(lines []string) string {
	for _, line := range lines {
		for {
			_, rest, ok := strings.Cut(line, "<")
			if !ok {
				break
			}
			target, params, ok := strings.Cut(rest, ">")
			if !ok {
				break
			}
			params, line, _ = strings.Cut(params, "<") // the rest belongs to the next link
			for param := range strings.FieldsFuncSeq(params, func(r rune) bool { return r == ';' || r == ',' }) {
				name, value, _ := strings.Cut(param, "=")
				if !strings.EqualFold(strings.TrimSpace(name), "rel") {
					continue
				}
				if slices.Contains(strings.Fields(strings.ToLower(strings.Trim(value, " \t\""))), "next") {
					return target
				}
			}
			if line != "" {
				line = "<" + line
			}
		}
	}
	return ""
}
