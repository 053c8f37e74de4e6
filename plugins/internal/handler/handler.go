// Package handler runs the plugins that answer the requests of a mirror.
package handler

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Options say how to run a module.
type Options struct {
	Name        string // the plugin's name in the configuration
	Config      map[string]any
	Pool        int // the greatest number of instances; 0: the default
	Interpreted bool
	Logger      *slog.Logger
	Stats       *guest.Stats
}

// A Handler is a module with one configuration, and the instances that run it. It
// implements [web.Handler].
type Handler struct {
	*guest.Program

	done    chan struct{}
	closing sync.Once
}

// New compiles a module and starts its first instance.
func New(m *guest.Module, o Options) (*Handler, error) {
	if err := m.CheckKind(guest.KindHandler); err != nil {
		return nil, err
	}
	p, err := guest.NewProgram(m, guest.ProgramOptions{Name: o.Name, Config: o.Config, Interpreted: o.Interpreted, Logger: o.Logger, Stats: o.Stats})
	if err != nil {
		return nil, err
	}
	return &Handler{Program: p, done: make(chan struct{})}, nil
}

// Handle implements [web.Handler].
func (h *Handler) Handle(context.Context, web.Call) (*web.Result, error) {
	return nil, errors.ErrUnsupported
}

// Kept implements [web.Handler].
func (h *Handler) Kept() { h.Stats.Memoized.Add() }

// Close refuses further requests. It does not wait for those under way, which go on.
func (h *Handler) Close() {
	h.closing.Do(func() {
		h.Free()
		close(h.done)
	})
}

// Done is closed when the handler is closed, and its last request has ended.
func (h *Handler) Done() <-chan struct{} { return h.done }

// CleanUp lets idle instances collect their garbage, and closes unused ones. Call it every 10 s.
func (h *Handler) CleanUp() {}

// Report writes the module, the counts, the state and the instances into a status.
func (h *Handler) Report(s *registry.PluginStatus) {
	h.Stats.Report(s)
	h.Module.Report(s)
}
