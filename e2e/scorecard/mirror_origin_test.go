//go:build linux

package scorecard_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// A resource is what the origin has under one path.
type resource struct {
	path, mediaType string
	size            int
	cacheControl    string
	vary            string
}

// ttl returns for how long the origin lets a cache call the resource fresh.
func (r resource) ttl() time.Duration {
	_, rest, _ := strings.Cut(r.cacheControl, "max-age=")
	seconds := 0
	_, _ = fmt.Sscan(rest, &seconds) // without max-age it stays 0
	return time.Duration(seconds) * time.Second
}

// A variant is a resource as one owner gets it.
type variant struct {
	resource
	owner string
}

// bodies has each body by its digest, because making large ones anew would take most of the time.
var bodies sync.Map

// body returns bytes that no other variant or version has, and that no cache can compress.
func (v variant) body(version int) []byte {
	digest := v.digest(version)
	if body, ok := bodies.Load(digest); ok {
		return body.([]byte)
	}
	body := make([]byte, v.size)
	_, _ = rand.NewChaCha8(digest).Read(body) // it never fails
	bodies.Store(digest, body)
	return body
}

func (v variant) etag(version int) string { return fmt.Sprintf(`"%.8x"`, v.digest(version)) }

func (v variant) digest(version int) [32]byte { return sha256.Sum256(fmt.Append(nil, v, version)) }

// An origin serves resources, and counts what that costs.
type origin struct {
	resources []resource
	owner     string // the request header that selects a variant, if there is one

	mu        sync.Mutex             // protects the fields below
	changes   map[string][]time.Time // by path: when each version was replaced
	withdrawn string                 // the path that gets 404
	ahead     time.Duration          // of its clock
	cost      cost
}

func newOrigin(resources []resource, owner string) *origin {
	return &origin{resources: resources, owner: owner, changes: map[string][]time.Time{}}
}

func (o *origin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.mu.Lock()
	o.cost.calls++
	gone := r.URL.Path == o.withdrawn
	o.mu.Unlock()
	now, changes := o.history(r.URL.Path)
	w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
	i := slices.IndexFunc(o.resources, func(res resource) bool { return res.path == r.URL.Path })
	if i < 0 || gone {
		http.NotFound(w, r)
		return
	}
	v := variant{o.resources[i], r.Header.Get(o.owner)}
	for name, value := range map[string]string{"Content-Type": v.mediaType, "Cache-Control": v.cacheControl, "Vary": v.vary} {
		if value != "" {
			w.Header().Set(name, value)
		}
	}
	w.Header().Set("Etag", v.etag(len(changes)))
	http.ServeContent(countingWriter{w, o}, r, "", time.Time{}, bytes.NewReader(v.body(len(changes))))
}

// history returns the origin's time, and when each earlier version of a path was replaced.
func (o *origin) history(path string) (now time.Time, changes []time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Now().Add(o.ahead), o.changes[path]
}

func (o *origin) change(r resource) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.changes[r.path] = append(o.changes[r.path], time.Now().Add(o.ahead))
}

func (o *origin) withdraw(r resource) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.withdrawn = r.path
}

func (o *origin) skipTime(d time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ahead += d
}

// takeCost returns the cost since the last call.
func (o *origin) takeCost() (c cost) {
	o.mu.Lock()
	defer o.mu.Unlock()
	c, o.cost = o.cost, cost{}
	return c
}

type countingWriter struct {
	http.ResponseWriter
	origin *origin
}

func (w countingWriter) Write(p []byte) (int, error) {
	w.origin.mu.Lock()
	w.origin.cost.bytes += len(p)
	w.origin.mu.Unlock()
	return w.ResponseWriter.Write(p)
}
