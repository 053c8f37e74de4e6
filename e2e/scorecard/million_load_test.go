//go:build linux

package scorecard_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	itemBody = 300
	folders  = 10 // the items lie in these in turn
)

// A load is an origin of numbered items, and its clients. Both use fasthttp, to leave the processor to the nodes.
type load struct {
	url      string
	calls    atomic.Int64
	refusing atomic.Bool
	client   fasthttp.Client
}

func startLoad(t testing.TB) *load {
	listener := testkit.Listen(t, testkit.Address(t))
	l := &load{url: "http://" + listener.Addr().String(), client: fasthttp.Client{ReadTimeout: testkit.Patience}}
	server := &fasthttp.Server{Handler: l.serve}
	go func() { _ = server.Serve(listener) }() // the clients notice an early end
	t.Cleanup(func() {
		l.client.CloseIdleConnections()
		_ = server.Shutdown() // the listener may be closed already
	})
	return l
}

func folderOf(item int) string { return "/" + strconv.Itoa(item%folders) + "/" }

// bodyOf returns the path, and then noise that differs between items, so that no disk can compress it.
func bodyOf(path []byte) []byte {
	item, _ := strconv.Atoi(string(path[bytes.LastIndexByte(path, '/')+1:])) // any other path gets the noise of item 0
	from := item * itemBody % (len(noise()) - itemBody)
	return append(append(make([]byte, 0, len(path)+itemBody), path...), noise()[from:from+itemBody]...)[:itemBody]
}

func (l *load) serve(ctx *fasthttp.RequestCtx) {
	l.calls.Add(1)
	if l.refusing.Load() {
		ctx.SetStatusCode(fasthttp.StatusServiceUnavailable)
		return
	}
	ctx.Response.Header.Set("Cache-Control", "max-age=86400")
	ctx.SetContentType(binaryType)
	ctx.Response.SetBodyRaw(bodyOf(ctx.Path()))
}

// read returns the status of an answer. A wrong body with status 200 is an error.
func (l *load) read(m *member, item int) (status int, err error) {
	req, res := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	defer fasthttp.ReleaseResponse(res)
	path := folderOf(item) + strconv.Itoa(item)
	req.SetRequestURI("http://" + m.mirror + path)
	if err := l.client.Do(req, res); err != nil {
		return 0, fmt.Errorf("reading %s at %s: %w", path, m.Name, err)
	}
	if res.StatusCode() == fasthttp.StatusOK && !bytes.Equal(res.Body(), bodyOf([]byte(path))) {
		return 0, fmt.Errorf("%s answers %s with %.60q", m.Name, path, res.Body())
	}
	return res.StatusCode(), nil
}

// fill reads each item once, at the members in turn.
func (l *load) fill(t testing.TB, items int, members []*member) {
	const connections = 16
	var next atomic.Int64
	clients, ctx := errgroup.WithContext(t.Context())
	for range connections {
		clients.Go(func() error {
			for item := int(next.Add(1) - 1); item < items && ctx.Err() == nil; item = int(next.Add(1) - 1) {
				if status, err := l.read(members[item%len(members)], item); err != nil {
					return err
				} else if status != fasthttp.StatusOK {
					return fmt.Errorf("item %d gets status %d although the origin works", item, status)
				}
			}
			return nil
		})
	}
	must(t, clients.Wait())
}

const samples = 500

// sample reads random items of the folders from first to last while the origin refuses. It
// returns how many were served, and how often the origin was called.
func (l *load) sample(t testing.TB, items, first, last int, members []*member) (served, calls int) {
	l.client.CloseIdleConnections() // some may lead to a process that has ended
	l.refusing.Store(true)
	defer l.refusing.Store(false)
	before := l.calls.Load()
	for i := range samples {
		status, err := l.read(members[i%len(members)], rand.IntN(items/folders)*folders+first+rand.IntN(last-first+1))
		must(t, err)
		if status == fasthttp.StatusOK {
			served++
		}
	}
	return served, int(l.calls.Load() - before)
}
