//go:build linux

package scorecard_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

// A read is one request of a client.
type read struct {
	resource
	header []string
}

func (r read) request(base string) (*http.Request, error) {
	req, err := http.NewRequest(http.MethodGet, base+r.path, nil)
	if err != nil {
		return nil, err
	}
	for _, line := range r.header {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Add(name, value)
	}
	return req, nil
}

type verdict string

const (
	unanswered verdict = "unanswered"
	notFound   verdict = "not found"
	current    verdict = "current"
	outdated   verdict = "outdated" // but within its TTL, or marked as stale

	// These are wrong.
	foreign     verdict = "another's or damaged"
	withdrawn   verdict = "withdrawn"
	calledFresh verdict = "old and called fresh"
)

// grace is added to each TTL. nginx stores for at least a second, and counts in whole seconds.
const grace = 2 * time.Second

// A checker sends reads to a cache, and judges the answers by what the origin knows.
type checker struct {
	base   string
	origin *origin

	mu    sync.Mutex       // protects the fields below
	gone  map[variant]bool // the cache has answered 404, so it knows of the withdrawal
	wrong []string
}

func newChecker(base string, o *origin) *checker {
	return &checker{base: base, origin: o, gone: map[variant]bool{}}
}

func (c *checker) check(r read, timeout time.Duration) verdict {
	began, changes := c.origin.history(r.path)
	req, err := r.request(c.base)
	if err != nil {
		panic(err) // the rows have no such URL
	}
	resp, err := newClient(timeout).Do(req)
	if err != nil {
		return unanswered
	}
	defer resp.Body.Close()
	body := bytes.NewBuffer(make([]byte, 0, r.size+bytes.MinRead))
	_, err = body.ReadFrom(resp.Body)

	c.mu.Lock()
	defer c.mu.Unlock()
	v := variant{r.resource, req.Header.Get(c.origin.owner)}
	if resp.StatusCode == http.StatusNotFound {
		c.gone[v] = true
		return notFound
	}
	if err != nil || resp.StatusCode/100 != 2 {
		return unanswered
	}
	version := len(changes)
	for version >= 0 && !bytes.Equal(body.Bytes(), v.body(version)) {
		version--
	}
	fault := calledFresh
	switch {
	case version < 0:
		fault = foreign
	case c.gone[v]:
		fault = withdrawn
	case version == len(changes):
		return current
	case isStale(resp.Header) || began.Sub(changes[version]) <= r.ttl()+grace:
		return outdated
	}
	c.wrong = append(c.wrong, fmt.Sprintf("the answer to %s %s is %s: %v", req.Method, r.path, fault, resp.Header))
	return fault
}

func isStale(h http.Header) bool {
	return strings.Contains(h.Get("Cache-Status"), "ttl=-") || h.Get("X-Cache") == "STALE" || h.Get("X-Cache") == "UPDATING"
}
