package handler

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Caching says how the node caches a fetch (docs/extend/handler-caching.md). It needs ABI 1.6.
type Caching struct {
	TTL       time.Duration         // of the statuses from 200 to 299; 0: as the mirror says
	StatusTTL map[int]time.Duration // comes before TTL; 0: only for an outage; negative: not stored
	Key       string                // stands for the query and the body
	Tags      []string              // of the entry
	Post      bool                  // a POST only reads
	PurgeTags []string              // what a write invalidates, in place of its URL

	binding string
}

type cachingKey struct{}

// WithCaching returns a shallow copy of a request, which [Client] fetches as c says.
func WithCaching(r *http.Request, c Caching) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), cachingKey{}, c))
}

// cachingLines returns what a head says of the caching of a request.
func cachingLines(r *http.Request) string {
	c, _ := r.Context().Value(cachingKey{}).(Caching)
	var lines strings.Builder
	add := func(name string, values ...string) {
		for _, value := range values {
			lines.WriteString(":" + name + ": " + url.PathEscape(value) + "\n")
		}
	}
	var ttls []string
	for _, status := range slices.Sorted(maps.Keys(c.StatusTTL)) {
		ttls = append(ttls, fmt.Sprint(status, "=", seconds(c.StatusTTL[status])))
	}
	if c.TTL != 0 {
		ttls = append(ttls, fmt.Sprint("200-299=", seconds(c.TTL)))
	}
	if ttls != nil {
		lines.WriteString(":ttl: " + strings.Join(ttls, " ") + "\n")
	}
	if c.Key != "" {
		add("key", c.Key)
	}
	if c.Post {
		add("post", "read")
	}
	if c.binding != "" {
		add("binding", c.binding)
	}
	add("tag", c.Tags...)
	add("purge", c.PurgeTags...)
	return lines.String()
}

func seconds(ttl time.Duration) int64 {
	if ttl < 0 {
		return -1
	}
	return int64(ttl / time.Second)
}

// Value reads a key in one of the handler's `bindings`. For a service, that gives its healthy instances as a JSON array.
// A kept response changes with the value. The error says that the node cannot know it. It needs ABI 1.6.
func Value(binding, key string) (value []byte, found bool, err error) {
	r := &http.Request{URL: &url.URL{Path: "/", RawQuery: url.PathEscape(key), ForceQuery: true}}
	response, err := Transport{}.RoundTrip(WithCaching(r, Caching{binding: binding}))
	if err != nil {
		return nil, false, err
	}
	defer response.Body.Close()
	switch value, err = io.ReadAll(response.Body); {
	case err != nil || response.StatusCode == http.StatusNotFound:
		return nil, false, err
	case response.StatusCode != http.StatusOK:
		return nil, false, fmt.Errorf("binding %s: %s", binding, value)
	}
	return value, true, nil
}

// Expiring is [Cacheable] for a response that also depends on the clock. The node keeps it
// for no longer than the s-maxage that the handler has put into its Cache-Control.
func Expiring() {
	if present != nil {
		present.flags |= flagCacheable | flagVolatile
	}
}
