package filter

import (
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/base/sampling"
	"github.com/edgecache/edgecache/internal/model/web"
)

// reads are requests on which a handler's new version is tried. Their kind is their status, with the
// headers that the guest has read.
type reads struct{ sampling.Table[read] }

// A read is a request that a handler has answered, and that may be made once more.
type read struct {
	again web.Sample
	path  string // without the query, which may be secret
}

// A seenCall notes which headers a guest reads, and their values.
type seenCall struct {
	web.Call
	headers atomic.Uint64 // the sum of their hashes
}

func (c *seenCall) Header(name string) []string {
	lines := c.Call.Header(name)
	for _, line := range lines {
		c.headers.Add(key{}.string(name).string(line)[0])
	}
	return lines
}

func (c *seenCall) Begin(r *web.Request) (*web.Response, web.Rest) { return web.Begin(c.Call, r) }

func (c *seenCall) variant() key { return key{}.mix(c.headers.Load()) }

// offer keeps a request if it is a read, and finds a place.
func (all *reads) offer(c *seenCall, status int) {
	if c.Method() != "GET" {
		return
	}
	target, hash := c.URL(), c.variant().mix(uint64(status))
	path, _, _ := strings.Cut(target, "?")
	all.Offer(hash[0], hash.string(path)[0], func() *read {
		u, err := url.Parse(path)
		again := c.Sample()
		if again == nil || err != nil {
			return nil
		}
		return &read{again: again, path: strings.Clone(strings.TrimPrefix(u.Path, "/"))}
	})
}

// recent returns each read once, sorted by path.
func (all *reads) recent() []*read {
	list := all.Recent()
	slices.SortFunc(list, func(a, b *read) int { return strings.Compare(a.path, b.path) })
	return list
}
