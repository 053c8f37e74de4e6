package filter

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
)

// A handlerProbe asks a version of a handler as a client would. It has its own instance, so its
// calls reach no counter and no log, and its failures no request of a client.
type handlerProbe struct {
	*handler.Handler
	// widened says that the version may fetch from other mirrors than the one that has taken the samples.
	widened bool
}

func newHandlerProbe(m *guest.Module, config map[string]any, bindings map[string]web.Binding) (*handlerProbe, error) {
	h, err := handler.New(m, handler.Options{Name: m.Manifest.Name, Config: config, Bindings: slices.Sorted(maps.Keys(bindings)), Pool: 1, Logger: slog.New(slog.DiscardHandler), Stats: &guest.Stats{}})
	return &handlerProbe{Handler: h}, err
}

func (p *handlerProbe) close() {
	p.Close()
	<-p.Done()
}

// A response is what a handler makes of a read.
type response struct {
	status   int // 0: it admits the request, and header has the changes to that
	header   http.Header
	length   int64
	body     [sha256.Size]byte // zero: it is too large to be read
	volatile bool
	err      error // errUnknown: the cache lacks an input, so the other fields say nothing
}

func (p *handlerProbe) answer(ctx context.Context, again web.Sample) (out response) {
	if again == nil || ctx.Err() != nil {
		return response{err: errUnknown}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &probeCall{Call: again(ctx), widened: p.widened}
	result, err := p.Handle(ctx, c)
	switch {
	case c.untried.Load():
		return response{err: errUnknown}
	case err != nil:
		return response{err: err}
	}
	out = response{status: result.Status, header: result.Header, length: result.Body.Length, volatile: result.Volatile}
	defer result.Body.Close()
	if v := result.Verdict; v != nil && !v.Until.IsZero() && v.Until.Before(time.Now()) { // as the mirror would answer
		return response{status: http.StatusForbidden}
	}
	if result.Body.Flows { // it may never end, and another run may send it whole
		out.volatile = true
		return out
	}
	if body, err := result.Body.Load(); err == nil {
		out.length, out.body = int64(len(body)), sha256.Sum256(body)
	} else if !errors.Is(err, web.ErrTooLarge) {
		out.err = errUnknown
	}
	return out
}

// A probeCall notes whether a fetch had no real answer. The guest may catch that error.
type probeCall struct {
	web.Call
	widened bool
	untried atomic.Bool
}

// Client is nobody, because a handler refuses a client that has made it fail.
func (c *probeCall) Client() netip.Addr { return netip.Addr{} }

func (c *probeCall) Fetch(ctx context.Context, r *web.Request) (*web.Response, error) {
	resp, err := c.Call.Fetch(ctx, r)
	if errors.Is(err, web.ErrNotTried) || c.widened && errors.Is(err, web.ErrDenied) {
		c.untried.Store(true)
	}
	return resp, err
}

// String has only the outline of a failure, because its text may quote the request.
func (r *response) String() string {
	if r.err == nil && r.status == 0 {
		return "admitted"
	}
	if r.err == nil {
		return fmt.Sprintf("status %d, %d bytes", r.status, r.length)
	}
	if f, ok := errors.AsType[*guest.Failure](r.err); ok {
		return f.Outline()
	}
	return "no response"
}

// recheck is [Chain.Recheck] for a handler.
func (h *handling) recheck(ctx context.Context, o *Options, m *guest.Module) (uint64, error) {
	former, err := newHandlerProbe(m, o.Config, h.bindings)
	if err != nil {
		return 0, err
	}
	defer former.close()
	ctx, cancel := context.WithTimeout(ctx, guest.TrialTime/2)
	defer cancel()
	return h.doubts.settle(ctx, func(again web.Sample) error { return former.answer(ctx, again).err }), nil
}
