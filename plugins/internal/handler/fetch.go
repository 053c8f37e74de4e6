package handler

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// A fetch is a request of the guest. If the guest runs again, it gets the fetches of its
// earlier runs back, so that the origin sees none of them twice.
type fetch struct {
	message // of the response

	request web.Request
	made    []byte // the body of the request, if the guest has made it
	claimed bool   // by this run

	started  *calls.Task // owns response and failed while it is pending; nil: it was a hit, or the guest has blocked
	response *web.Response
	failed   error
	cancel   context.CancelFunc // nil: only the client's request ends it
	expiry   *time.Timer        // closes the body
	expires  time.Time          // zero: never
}

var (
	errTooMany  = fmt.Errorf("%w: a request may make %d fetches", web.ErrTooMany, web.MostFetches)
	errDiverged = guest.Fail("busy", errors.New("its instance was lost after a write, which it has not made alike in a new one; no write is repeated"))
)

func (f *fetch) writes() bool {
	return f.request.Method != http.MethodGet && f.request.Method != http.MethodHead && f.request.Method != http.MethodOptions
}

func (f *fetch) sameTarget(g *fetch) bool {
	return f.request.Method == g.request.Method && f.request.URL == g.request.URL && reflect.DeepEqual(f.request.Caching, g.request.Caching)
}

func (f *fetch) same(g *fetch) bool {
	a, b := &f.request, &g.request
	sameBody := a.Body == b.Body || f.made != nil && bytes.Equal(f.made, g.made)
	sameHeader := a.Inherits == b.Inherits && maps.EqualFunc(a.Header, b.Header, slices.Equal)
	return f.sameTarget(g) && sameBody && sameHeader
}

// owesWrite reports whether an earlier run has made a write that this one has not.
func (r *request) owesWrite() bool {
	return slices.ContainsFunc(r.fetches, func(f *fetch) bool { return !f.claimed && f.writes() })
}

// earlier returns the fetch of an earlier run that stands for f, or nil.
func (r *request) earlier(f *fetch) *fetch {
	if at := slices.IndexFunc(r.fetches, func(g *fetch) bool { return !g.claimed && f.same(g) }); at >= 0 {
		return r.fetches[at]
	}
	// A read may differ by a header such as a request id or a date. A write that differs is another write.
	if n := len(r.handles); n < len(r.fetches) && !f.writes() {
		if g := r.fetches[n]; !g.claimed && f.sameTarget(g) {
			return g
		}
	}
	return nil
}

// fetch gives a handle to f, or to the earlier fetch that stands for it. With blocks, the response has then begun.
func (r *request) fetch(f *fetch, timeout time.Duration, blocks bool) (handle int64, err error) {
	switch g := r.earlier(f); {
	case g != nil:
		r.quota.Return(weight(f.made))
		f = g
	case f.writes() && r.owesWrite():
		r.fault = errDiverged
		return 0, errDiverged
	case len(r.fetches) >= web.MostFetches:
		return 0, errTooMany
	case r.ctx.Err() != nil:
		return 0, r.ctx.Err()
	default:
		r.fetches = append(r.fetches, f)
		r.send(f, timeout, blocks)
	}
	f.claimed, r.handles = true, append(r.handles, f)
	handle = clientHandle + int64(len(r.handles))
	switch {
	case !blocks:
		r.Await(f.started, handle)
	case f.started.Pending() && !r.Join(r.ctx, f.started):
		return 0, r.ctx.Err()
	case f.failed != nil:
		return 0, f.failed
	}
	return handle, nil
}

func (r *request) send(f *fetch, timeout time.Duration, blocks bool) {
	hit, rest := web.Begin(r.call, &f.request)
	if hit != nil {
		f.response = hit
		r.settle(f)
		return
	}
	ctx := r.ctx
	if timeout > 0 {
		f.expires = time.Now().Add(timeout)
		ctx, f.cancel = context.WithDeadline(ctx, f.expires)
	} else if !blocks {
		ctx, f.cancel = context.WithCancel(ctx)
	}
	if !blocks {
		f.started = r.Go(func() { f.get(ctx, rest) }, func() { r.settle(f) })
		return
	}
	f.get(ctx, rest)
	r.settle(f)
}

func (f *fetch) get(ctx context.Context, rest web.Rest) {
	if f.response, f.failed = rest(ctx); f.failed != nil && ctx.Err() != nil && !errors.Is(f.failed, ctx.Err()) {
		f.failed = fmt.Errorf("%w: %w", ctx.Err(), f.failed)
	}
}

func (r *request) settle(f *fetch) {
	r.handler.Stats.Requests.Add(1)
	if f.failed == nil {
		f.body, r.outage = f.response.Body, r.outage || f.response.Status >= http.StatusInternalServerError
		if f.response.Warning != "" {
			r.handler.warnOnce(f.response.Warning, r)
		}
		return
	}
	switch codeOf(f.failed) {
	case guest.CodeDenied:
		r.handler.Stats.Denied.Add(1)
	case guest.CodeUnavailable, guest.CodeTimeout:
		r.outage = true
	}
}

// location returns where the response redirects to, or nil.
func (f *fetch) location() []string {
	if f.response.Location != "" {
		return []string{f.response.Location}
	}
	return f.response.Header["Location"]
}

// limit makes the timeout of a fetch hold for a body that the guest loads.
func (f *fetch) limit() {
	if !f.expires.IsZero() && f.expiry == nil && f.loading.Pending() {
		f.expiry = time.AfterFunc(time.Until(f.expires), f.body.Close)
	}
}

// late returns why the body could not be loaded.
func (f *fetch) late(err error) error {
	if f.expiry != nil && time.Now().After(f.expires) && codeOf(err) == guest.CodeUnavailable {
		return fmt.Errorf("the body: %w", context.DeadlineExceeded)
	}
	return err
}

// abort cancels a fetch whose response has not begun.
func (f *fetch) abort() {
	if f.cancel != nil {
		f.cancel()
	}
	if f.expiry != nil {
		f.expiry.Stop()
	}
}
