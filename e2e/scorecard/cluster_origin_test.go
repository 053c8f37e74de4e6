//go:build linux

package scorecard_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

const (
	smallBody = 500
	largeBody = 128 * kib
	hugeBody  = 500_000
	anHour    = 3600
	noTTL     = 0
	hanging   = "hanging" // the group whose pages can hang alone
)

// A page is a response that follows from its path, so that the origin needs no memory for it.
type page struct {
	group             string
	ttl, size, number int // ttl is in seconds
}

const pagePath = "/%d/%d/%d/%s"

func (p page) path() string { return fmt.Sprintf(pagePath, p.ttl, p.size, p.number, p.group) }

// pages returns n pages, which take the TTLs in turn.
func pages(group string, n, size int, ttls ...int) (all []page) {
	for i := range n {
		all = append(all, page{group, ttls[i%len(ttls)], size, i})
	}
	return all
}

var noise = sync.OnceValue(func() []byte {
	random := make([]byte, hugeBody)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // it never fails
	return random
})

// body returns a head that no other page or version has, and a rest that no cache can compress.
func (p page) body(version int64) (head, rest []byte) {
	head = fmt.Appendln(nil, p.path(), version)
	return head, noise()[len(head):p.size]
}

func (p page) hasBody(body []byte, version int64) bool {
	head, rest := p.body(version)
	return bytes.HasPrefix(body, head) && bytes.Equal(body[len(head):], rest)
}

// A pageOrigin serves all pages in one version.
type pageOrigin struct {
	calls, version atomic.Int64
	silent         atomic.Bool // no request is answered
	strained       atomic.Bool // the group hanging is not answered, and all others after strainedDelay
}

const strainedDelay = 400 * time.Millisecond

func (o *pageOrigin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.calls.Add(1)
	var p page
	if _, err := fmt.Sscanf(r.URL.Path, pagePath, &p.ttl, &p.size, &p.number, &p.group); err != nil {
		http.NotFound(w, r)
		return
	}
	if o.silent.Load() || o.strained.Load() && p.group == hanging {
		<-r.Context().Done()
		return
	}
	if o.strained.Load() && retry.Sleep(r.Context(), strainedDelay) != nil {
		return
	}
	version := o.version.Load()
	if p.ttl == noTTL {
		w.Header().Set("Etag", fmt.Sprintf(`"%d"`, version))
	} else {
		w.Header().Set("Cache-Control", fmt.Sprint("max-age=", p.ttl))
	}
	w.Header().Set("Content-Type", binaryType)
	w.Header().Set("Content-Length", strconv.Itoa(p.size))
	head, rest := p.body(version)
	_, _ = w.Write(head) // the member may be gone
	_, _ = w.Write(rest)
}
