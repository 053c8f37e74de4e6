// Package handler runs the plugins that answer the requests of a mirror. Its instances are
// those of package calls. fetch.go keeps a request that runs again from repeating its fetches,
// offenders.go keeps a request from costing instances again and again, background.go runs a
// guest that goes on after its response, and flow.go gives it bodies piece by piece.
package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/calls"
	"github.com/edgecache/edgecache/registry"
)

const (
	usualPool = 256         // a module that blocks needs an instance for each request that waits for its origin
	patience  = time.Second // for an instance
)

// Options say how to run a module.
type Options struct {
	Name        string // the plugin's name in the configuration
	Config      map[string]any
	Bindings    []string // their names
	Pool        int      // the greatest number of instances; 0: the default
	Interpreted bool
	Logger      *slog.Logger
	Stats       *guest.Stats
}

// A Handler is a module with one configuration, and the instances that run it. It
// implements [web.Handler].
type Handler struct {
	*guest.Program

	bindings     []string
	showsAddress bool
	pool         *calls.Pool
	limits       limits
	secrets      *outbound.Redactor
	held         atomic.Int64 // bytes of the bodies that all requests have read or made
	offenders    offenders
	failures     guest.FailureLog
	requests     atomic.Uint64

	users  atomic.Int64 // requests under way, and one until Close; it never rises from 0
	closed atomic.Bool
	done   chan struct{}
}

// New compiles a module and starts its first instance.
func New(m *guest.Module, o Options) (h *Handler, err error) {
	if err := m.CheckKind(guest.KindHandler); err != nil {
		return nil, err
	}
	secrets := &outbound.Redactor{}
	for _, secret := range outbound.SecretsOfConfig(o.Config) {
		secrets.Remember("config "+secret, secret)
	}
	h = &Handler{bindings: o.Bindings, showsAddress: m.ShowsAddress(), done: make(chan struct{}), limits: limitsOf(m), offenders: offenders{seed: maphash.MakeSeed()}}
	run := guest.ProgramOptions{Name: o.Name, Config: o.Config, Bindings: o.Bindings, Interpreted: o.Interpreted, Calls: hostCalls, Logger: o.Logger, Stats: o.Stats, Secrets: secrets}
	if h.Program, err = guest.NewProgram(m, run); err != nil {
		return nil, err
	}
	pool := calls.PoolOptions{Most: cmp.Or(o.Pool, usualPool), Warm: 1, Shares: h.Exports(guest.ExportResume), Start: h.start, KeepsBloated: true}
	if h.pool, err = calls.NewPool(h.Program, pool); err != nil {
		h.Free()
		return nil, err
	}
	h.secrets = secrets
	h.users.Store(1)
	return h, nil
}

func (h *Handler) start(i *calls.Instance) error {
	i.Subject = func() string {
		if r, ok := calls.Owner(&i.Instance).(*request); ok {
			return r.path()
		}
		return ""
	}
	if err := h.Start(&i.Instance); err != nil {
		return err
	}
	i.Base = i.Guest.ExportedFunction(guest.ExportHandle)
	return nil
}

// Handle implements [web.Handler].
func (h *Handler) Handle(ctx context.Context, c web.Call) (*web.Result, error) {
	if !h.enter() {
		return nil, errOver
	}
	defer h.leave()
	r := newRequest(ctx, h, c)
	if !h.offenders.admit(r) {
		h.Stats.Broken.Add(1)
		return nil, web.ErrTooSoon
	}
	began := time.Now()
	err := h.serve(r)
	if err == nil && r.Paused() {
		defer h.goOn(r) // last, since it takes the request along
	} else {
		r.finish(err)
	}
	if errors.Is(err, web.ErrTooSoon) {
		h.Stats.Broken.Add(1)
		return nil, err
	}
	h.requests.Add(1)
	h.Stats.Calls.Add()
	h.Stats.Time(time.Since(began))
	if h.offenders.note(r, err); err != nil {
		return nil, h.failed(r, err)
	}
	h.Stats.Well()
	return r.result, nil
}

var errOver = fmt.Errorf("%w: %w", web.ErrOver, guest.ErrOver)

// serve runs the guest, and does so again if other requests may have made it fail.
func (h *Handler) serve(r *request) error {
	var attempts calls.Attempts
	for wait := patience; ; wait = guest.MostWait {
		i, err := h.pool.Acquire(r.ctx, attempts.Alone, wait)
		if err != nil {
			return err
		}
		if err = r.run(i); err == nil && r.Paused() { // the guest keeps its instance
			return nil
		}
		again := r.ctx.Err() == nil && !r.flows.spent && r.mayRepeat(&attempts, i, err)
		if h.pool.Release(i, true); !again {
			return err
		}
		if !r.Cost && len(r.fetches) == 0 && !h.offenders.admit(r) { // it may be one of a burst like the culprit
			return web.ErrTooSoon
		}
		r.Cost = false // it counts only if it happens again
	}
}

func (r *request) mayRepeat(attempts *calls.Attempts, i *calls.Instance, err error) bool {
	if err != nil && attempts.Repeat(i, err) {
		return true
	}
	wrong := err != nil || r.result.Status == http.StatusInternalServerError // frameworks catch errors
	return wrong && !r.Cost && !r.outage && attempts.RepeatIfBereft(i)
}

// failed counts and logs the failure of a request, unless its client has left, and returns the error for the server.
func (h *Handler) failed(r *request, err error) error {
	f, ok := errors.AsType[*guest.Failure](err)
	switch cause := context.Cause(r.ctx); {
	case errors.Is(r.Trouble, web.ErrNotTried):
		return r.Trouble
	case cause != nil && !r.Cost && !errors.Is(cause, context.DeadlineExceeded):
		return cause
	case !ok || cause != nil && !r.Cost && f.Kind != "busy":
		f = guest.Fail("deadline", fmt.Errorf("it was still waiting: %w", cause))
	case errors.Is(r.Trouble, calls.ErrShared):
		f = guest.Fail("busy", r.Trouble)
	}
	f = guest.Fail(f.Kind, errors.New(outbound.RedactKnown(h.secrets.Redact(f.Error()))))
	key := registry.Key{Name: r.path()}
	if h.failures.Note(h.Program, f, key, f.Kind != "busy" && (r.Cost || !r.outage)) {
		h.Logger.Warn("plugins: a handler failed", "path", key.Name, "version", h.Module.Version(), "kind", f.Kind, "err", f.Reason())
	}
	if f.Kind == "busy" {
		return fmt.Errorf("%w: %w", web.ErrBusy, f)
	}
	return f
}

// warnOnce logs a [web.Response.Warning], unless this version of the handler has had it before.
func (h *Handler) warnOnce(text string, r *request) {
	if h.Notice(r.path(), text) {
		h.Logger.Warn("plugin: " + text)
	}
}

// Unused implements [web.Handler].
func (h *Handler) Unused(path, what string) { h.Notice(path, what) }

// Kept implements [web.Handler].
func (h *Handler) Kept() { h.Stats.Memoized.Add() }

func (h *Handler) enter() bool {
	for n := h.users.Load(); n > 0 && !h.closed.Load(); n = h.users.Load() {
		if h.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (h *Handler) leave() {
	if h.users.Add(-1) == 0 {
		h.pool.Close()
		h.Free()
		close(h.done)
	}
}

// Close refuses further requests. It does not wait for those under way, which go on.
func (h *Handler) Close() {
	if !h.closed.Swap(true) {
		h.leave()
	}
}

// Done is closed when the handler is closed, and its last request has ended.
func (h *Handler) Done() <-chan struct{} { return h.done }

// CleanUp lets idle instances collect their garbage, and closes unused ones. Call it every 10 s.
func (h *Handler) CleanUp() {
	if !h.enter() {
		return
	}
	defer h.leave()
	h.offenders.forget(time.Now())
	h.pool.CloseUnused(time.Now())
	h.pool.CloseIdle((*calls.Instance).Bloated)
	for n := h.pool.Live(); n > 0 && h.pool.Tidy(); {
		n--
	}
}

// Failing reports whether the handler has lately failed by its own fault.
func (h *Handler) Failing() bool { return h.failures.Failing() }

// Report writes the module, the counts, the state and the instances into a status.
func (h *Handler) Report(s *registry.PluginStatus) {
	h.Stats.Report(s)
	h.Module.Report(s)
	s.Running, s.Instances = h.failures.Counts(h.requests.Load()), h.pool.Live()
	s.Requests, s.Denied = h.Stats.Requests.Load(), h.Stats.Denied.Load()
	if s.State, s.Breaker = registry.PluginOK, "closed"; h.Failing() {
		s.State = registry.PluginFailing
	}
}
