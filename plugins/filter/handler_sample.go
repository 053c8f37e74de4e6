package filter

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
)

// reads are the [samples] of a handler. Half of the places are chosen by the status and the
// headers that the guest has read, so that many URLs do not crowd out a rare kind of client. The
// other half is also chosen by the path.
type reads [mostSamples]samplePlace[read]

// A read is a request that a handler has answered, and that may be made once more.
type read struct {
	again web.Sample
	path  string // without the query, which may be secret
	at    time.Time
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
	place := claim(all[:mostSamples/2], hash[0])
	named := claim(all[mostSamples/2:], hash.string(path)[0])
	if place == nil && named == nil {
		return
	}
	u, err := url.Parse(path)
	if again := c.Sample(); again != nil && err == nil {
		r := &read{again: again, path: strings.Clone(strings.TrimPrefix(u.Path, "/")), at: time.Now()}
		cmp.Or(place, named).sample.Store(r)
		cmp.Or(named, place).sample.Store(r)
	}
}

// recent returns each read once, sorted by path.
func (all *reads) recent() (list []*read) {
	var newest time.Time
	for _, r := range samplesIn(all[:]) {
		if !slices.Contains(list, r) {
			list = append(list, r)
		}
		if r.at.After(newest) {
			newest = r.at
		}
	}
	slices.SortFunc(list, func(a, b *read) int { return strings.Compare(a.path, b.path) })
	return slices.DeleteFunc(list, func(r *read) bool { return newest.Sub(r.at) > sampleLife })
}
