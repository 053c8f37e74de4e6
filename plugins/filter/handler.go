package filter

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/plugins/internal/handler"
	"github.com/edgecache/edgecache/registry"
)

// A handling is a version of a handler. It implements [web.Handler], and notes the requests on
// which other versions are tried.
type handling struct {
	*handler.Handler
	id       uint64 // see web.Named.Version
	config   map[string]any
	allow    []string // also the registries of bindings, since those may be mirrors
	bindings map[string]web.Binding
	reads    *reads // of its entry
	doubts   doubts[web.Sample]
	file     *handlerFile
}

func newHandling(o *Options, m *guest.Module, logger *slog.Logger, s *guest.Stats, r *reads) (*handling, error) {
	h, err := handler.New(m, handler.Options{Name: o.Name, Config: o.Config, Bindings: o.bindingNames(), Pool: o.Pool, Interpreted: o.interpreted, Logger: logger, Stats: s})
	if err != nil {
		return nil, err
	}
	made := &handling{Handler: h, id: rand.Uint64() | 1, config: o.Config, reads: r, file: newHandlerFile(o, m)}
	made.allow, made.bindings = o.reach()
	return made, nil
}

// reach returns the values of handling.allow and handling.bindings.
func (o *Options) reach() (allow []string, bindings map[string]web.Binding) {
	allow, bindings = slices.Clone(o.Allow), map[string]web.Binding{}
	for name, grant := range o.Bindings {
		bindings[name], _ = web.ParseBinding(name, grant) // the options are valid
		allow = append(allow, bindings[name].Registry)
	}
	return allow, bindings
}

func (o *Options) bindingNames() []string { return slices.Sorted(maps.Keys(o.Bindings)) }

// Handle implements [web.Handler].
func (h *handling) Handle(ctx context.Context, c web.Call) (*web.Result, error) {
	seen := &seenCall{Call: c}
	result, err := h.Handler.Handle(ctx, seen)
	switch {
	case err == nil:
		h.reads.offer(seen, result.Status)
	case errors.Is(err, guest.ErrOver):
		return nil, errors.Join(web.ErrOver, err)
	case errors.Is(err, web.ErrBusy):
		h.doubts.noteBusy()
	case ctx.Err() == nil && !errors.Is(err, web.ErrTooSoon):
		h.doubts.note(doubted{key: seen.variant().string(c.Method()).string(c.URL())}, c.Sample)
	}
	return result, err
}

func (h *handling) named(o *Options) web.Named {
	return web.Named{Handler: h, Name: o.Name, Version: h.id, Registries: o.Registries, Services: o.Services, Allow: h.allow, Bindings: h.bindings,
		Settings: web.SettingsOf(h.config), Worker: h.Module.IsWorker()}
}

func (h *handling) module() *guest.Module { return h.Module }

func (h *handling) describe(s *registry.PluginStatus) {
	h.Report(s)
	s.Kind = guest.KindHandler
}

func (h *handling) idle() {
	h.file.look()
	h.doubts.forget()
	h.reads.Reopen()
	h.CleanUp()
}

func (h *handling) close() { h.Close() }

func (h *handling) done() <-chan struct{} { return h.Done() }

// Handlers returns the handlers that run now, in the order of the configuration.
func (c *Chain) Handlers() []web.Named { return *c.handlers.Load() }

// Handlers returns what [Chain.Handlers] will after Commit. They can answer already.
func (c *Changes) Handlers() (list []web.Named) {
	for _, change := range c.list {
		if h, ok := change.after().(*handling); ok {
			list = append(list, h.named(&change.options))
		}
	}
	return list
}
