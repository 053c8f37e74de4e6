package handler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
)

// clientHandle is the handle of the client's request. Those of fetches follow it.
const clientHandle = 1

// A request is a client's request while the guest answers it. The guest may run for it more
// than once. Its fetches and bodies outlast a run, and its handles do not.
type request struct {
	calls.Call

	ctx      context.Context
	handler  *Handler
	call     web.Call
	instance *calls.Instance
	quota    calls.Quota

	client    message
	fetches   []*fetch // of all runs
	handles   []*fetch // of this run; nil: closed
	result    *web.Result
	answered  bool  // the server has the result, and the guest goes on
	responded int   // bytes of the last response that count against the quota
	fault     error // the run fails with this, whatever the guest returns
	outage    bool  // a fetch has failed, so the guest may not be to blame

	flows flows
	read  []string // the client's headers that the guest has read; "" stands for all
}

// A message is the client's request or the response to a fetch, as far as its body goes.
type message struct {
	body    *web.Body // nil: none
	passed  bool      // on, so it stays open
	loading *calls.Task
	loaded  bool
	bytes   []byte
	err     error // of loading
	at      int   // how many bytes this run has read
}

func newRequest(ctx context.Context, h *Handler, c web.Call) *request {
	r := &request{ctx: ctx, handler: h, call: c, client: message{body: c.Body()}}
	r.Used.Bounded, r.quota.Most, r.quota.All = true, h.limits.held, &h.held
	return r
}

// path returns the client's URL for logs. A query may have secrets under any name.
func (r *request) path() string {
	u, err := url.Parse(r.call.URL())
	if err != nil {
		return ""
	}
	return u.EscapedPath()
}

// run makes the guest answer the request.
func (r *request) run(i *calls.Instance) error {
	r.closeFlows()
	r.instance, r.handles, r.result, r.fault, r.client.at = i, nil, nil, nil, 0
	for _, f := range r.fetches {
		f.claimed, f.at = false, 0
	}
	code, err := r.Run(r.ctx, i, i.Base.(api.Function), r)
	if !r.Paused() {
		return r.check(code, err)
	}
	if err = r.check(guest.CodeOK, nil); err != nil {
		r.Abandon(i, r)
	}
	return err
}

// check returns why a run has failed, or nil.
func (r *request) check(code int32, err error) error {
	switch {
	case err != nil:
		return err
	case r.fault != nil:
		return r.fault
	case code != guest.CodeOK:
		return r.failure(code)
	case r.owesWrite():
		return errDiverged
	case r.result == nil && r.Trouble != nil:
		return guest.Fail("output", fmt.Errorf("it has set no response: %w", r.Trouble))
	case r.result == nil:
		return guest.Fail("output", errors.New("it returned 0 without http_respond"))
	}
	return nil
}

// failure returns the error for a code, with the text that the guest gave for it.
func (r *request) failure(code int32) error {
	name, ok := calls.CodeNames[code]
	if !ok {
		return guest.Fail("output", fmt.Errorf("it returned %d, which is no code; 0 expected after http_respond", code))
	}
	words := r.Said
	if r.Trouble != nil && codeOf(r.Trouble) == code && !strings.Contains(words, r.Trouble.Error()) {
		words = strings.TrimPrefix(words+": "+r.Trouble.Error(), ": ")
	}
	return guest.Fail("guest", fmt.Errorf("%s: %s", name, guest.WordsOf(words)))
}

// finish ends all that is still under way, apart from the body of the result.
func (r *request) finish(err error) {
	var sent *web.Body
	if err == nil {
		sent = r.result.Body
	}
	if err == nil && r.result.Verdict != nil {
		sent = r.client.body
	}
	for _, f := range r.fetches {
		if f.abort(); !f.started.Pending() {
			r.unload(&f.message, sent)
		}
	}
	r.closeFlows()
	r.unload(&r.client, sent)
	r.Finish()
	r.quota.Close()
}

// unload ends the loading of a body, unless it is still to be sent.
func (r *request) unload(m *message, sent *web.Body) {
	switch {
	case !m.loading.Pending():
	case m.body != sent:
		m.body.Close()
	case !r.Join(r.ctx, m.loading):
		m.body.Close()
	}
}

// load begins to bring a body into memory, unless that has begun.
func (r *request) load(m *message) {
	if m.loaded || m.loading != nil || m.body == nil {
		return
	}
	work := func() {
		if m.bytes, m.err = m.body.LoadUpTo(r.handler.limits.body, r.quota.Take); m.err == nil && m.body.Ready() && !m.body.Gzip {
			m.err = r.quota.Take(len(m.bytes)) // the cache may drop its copy meanwhile, and the guest makes another
		}
	}
	if m.loaded = m.body.Ready() && !m.body.Gzip; m.loaded {
		work()
	} else {
		m.loading = r.Go(work, func() { r.outage = r.outage || m.err != nil && codeOf(m.err) == guest.CodeUnavailable })
	}
}

// header returns the lines of one of the client's headers.
func (r *request) header(name string) []string {
	if r.handler.Module.IsWorker() {
		return r.workerHeader(name)
	}
	return r.sentHeader(name)
}

func (r *request) sentHeader(name string) []string {
	const mostNoted = 32
	if len(r.read) < mostNoted {
		r.read = append(r.read, name)
	}
	return r.call.Header(name)
}

func (r *request) headers() http.Header {
	r.read = append(r.read[:0], "")
	all := r.call.Headers()
	if r.handler.Module.IsWorker() {
		return r.workerHeaders(all)
	}
	return all
}

// neededHeaders returns the client's headers that the manifest names, or else all.
func (r *request) neededHeaders() http.Header {
	needs := r.handler.Module.Manifest.Needs.Headers
	header := http.Header{}
	if needs == nil {
		if !r.handler.showsAddress {
			return r.headers()
		}
		maps.Copy(header, r.headers())
		needs = []string{web.HeaderClient}
	}
	for _, name := range needs {
		name = http.CanonicalHeaderKey(name)
		header[name] = r.header(name)
	}
	return header
}

var (
	errNoHandle = errors.New("there is no such handle")
	errWaiting  = errors.New("the handle has not had its event")
)

// codeOf returns the code that the guest gets for an error.
func codeOf(err error) int32 {
	var timeout interface{ Timeout() bool }
	switch {
	case errors.Is(err, errWaiting):
		return guest.CodeWaiting
	case errors.Is(err, errNoHandle):
		return guest.CodeClosed
	case errors.Is(err, web.ErrDenied):
		return guest.CodeDenied
	case errors.Is(err, web.ErrInvalid), errors.Is(err, web.ErrUsed):
		return guest.CodeInvalid
	case errors.Is(err, web.ErrTooMany), errors.Is(err, web.ErrTooLarge), errors.Is(err, calls.ErrQuota), errors.Is(err, errLongHead):
		return guest.CodeTooLarge
	case errors.Is(err, context.Canceled), errors.As(err, &timeout) && timeout.Timeout():
		return guest.CodeTimeout
	}
	return guest.CodeUnavailable
}
