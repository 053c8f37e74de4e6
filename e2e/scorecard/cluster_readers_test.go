//go:build linux

package scorecard_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/edgecache/edgecache/internal/testkit"
)

// A route chooses the member for the i-th read, as a load balancer does.
type route func(members []*member, i int, p page) *member

func inTurn(members []*member, i int, _ page) *member { return members[i%len(members)] }

// byHash hashes consistently, and knows nothing of the cluster's own ranking.
func byHash(members []*member, _ int, p page) *member {
	score := func(m *member) []byte {
		sum := sha256.Sum256([]byte(m.Name + p.path()))
		return sum[:]
	}
	return slices.MaxFunc(members, func(a, b *member) int { return bytes.Compare(score(a), score(b)) })
}

// An outcome is what a client has got.
type outcome int

const (
	gotNothing outcome = iota
	gotOutdated
	gotCurrent
)

// readers are the clients of a cluster. They check each body.
type readers struct {
	t       testing.TB
	origin  *pageOrigin
	client  *http.Client
	clients int // that read at a time
	buffers sync.Pool

	mu    sync.Mutex // protects wrong
	wrong []string
}

func newReaders(t testing.TB, o *pageOrigin) *readers {
	const clients = 4
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients, DisableCompression: true}}
	t.Cleanup(client.CloseIdleConnections)
	return &readers{t: t, origin: o, client: client, clients: clients, buffers: sync.Pool{New: func() any { return new(bytes.Buffer) }}}
}

func (r *readers) noteWrong(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wrong = append(r.wrong, fmt.Sprintf(format, args...))
}

func (r *readers) read(m *member, p page, timeout time.Duration) outcome {
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+m.mirror+p.path(), nil) // the URL is valid
	res, err := r.client.Do(req)
	if err != nil {
		return gotNothing
	}
	defer res.Body.Close()
	body := r.buffers.Get().(*bytes.Buffer)
	defer r.buffers.Put(body)
	body.Reset()
	if _, err := io.Copy(body, res.Body); err != nil || res.StatusCode >= http.StatusInternalServerError {
		return gotNothing
	}
	switch version := r.origin.version.Load(); {
	case p.hasBody(body.Bytes(), version):
		return gotCurrent
	case p.hasBody(body.Bytes(), version-1):
		return gotOutdated
	}
	r.noteWrong("%s answers %s with %d %.60q", m.Name, p.path(), res.StatusCode, body)
	return gotNothing
}

// readAll returns the pages that were not answered.
func (r *readers) readAll(all []page, via route, members ...*member) (failed []page) {
	got := make([]outcome, len(all))
	// Other rows get the processor in between.
	const batch = 200
	for from := 0; from < len(all); from += batch {
		withProcessor(func() {
			var clients errgroup.Group
			clients.SetLimit(r.clients)
			for i := from; i < min(from+batch, len(all)); i++ {
				m := via(members, i, all[i])
				clients.Go(func() error { got[i] = r.read(m, all[i], testkit.Patience); return nil })
			}
			must(r.t, clients.Wait())
		})
	}
	for i, p := range all {
		if got[i] == gotNothing {
			failed = append(failed, p)
		}
	}
	return failed
}

// fetch is readAll while the origin works, and returns how often that was called.
func (r *readers) fetch(all []page, via route, members ...*member) (calls int) {
	before := r.origin.calls.Load()
	for _, p := range r.readAll(all, via, members...) {
		r.noteWrong("%s is not answered although the origin works", p.path())
	}
	return int(r.origin.calls.Load() - before)
}

// eachSecond starts so many clients at each whole second, and returns what those of each second have got.
func eachSecond(seconds, clients int, client func(i int) outcome) [][]outcome {
	got, began := make([]outcome, seconds*clients), time.Now()
	var running sync.WaitGroup
	for i := range got {
		<-time.After(time.Until(began.Add(time.Duration(i/clients) * time.Second)))
		running.Go(func() { got[i] = client(i) })
	}
	running.Wait()
	return slices.Collect(slices.Chunk(got, clients))
}

func (o outcome) countIn(seconds [][]outcome) (n int) {
	for _, got := range slices.Concat(seconds...) {
		if got == o {
			n++
		}
	}
	return n
}
