package adapter

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A Set has all adapters of a node. An adapter that a reload does not change
// goes on running, and keeps its values. The set is safe for concurrent use.
type Set struct {
	cache  *guest.Cache
	values string // the directory for the values that adapters keep; "": they stay in memory
	logger *slog.Logger

	warnings atomic.Pointer[map[tried]string] // see [Set.Warn]

	mu     sync.Mutex // protects the fields below
	opened []*Adapter // in the order in which they were opened
	keeps  map[string]*keep
}

// NewSet returns a set without adapters. The values that adapters keep are
// written to the directory values, or stay in memory if it is "". Close the
// adapters before the set.
func NewSet(c *guest.Cache, values string, logger *slog.Logger) *Set {
	return &Set{cache: c, values: values, logger: logger, keeps: map[string]*keep{}}
}

// Open loads the module of an adapter and runs it. If an adapter already runs
// with the same options and the same files, Open returns that one. Each caller
// must close the adapter, which ends with the last call of Close.
func (s *Set) Open(o Options) (*Adapter, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	a := &Adapter{set: s, options: o, logger: o.Logger, users: 1}
	a.options.Loaded = nil
	former := s.running()[o.Name]
	if former != nil {
		a.lineage = former.lineage
	}
	f, err := s.read(&o)
	starts := former == nil
	if err == nil && starts {
		err = s.cache.Refusal(o.candidate(f.module))
	}
	var g *generation
	if err == nil {
		if running := s.share(&o, f); running != nil {
			return running, nil
		}
		g, err = a.build(f.module)
	}
	if err != nil && starts {
		g, err = a.fallBack(err)
	}
	if err != nil {
		return nil, fmt.Errorf("plugin %s: %w", artifact.Shown(o.Plugin), err)
	}
	a.take(g)
	s.cache.KeepLast(o.source(), g.Module)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.opened = append(s.opened, a)
	return a, nil
}

// files are the files that the options of an adapter name.
type files struct {
	module      *guest.Module
	authorities *x509.CertPool
}

func (s *Set) read(o *Options) (f *files, err error) {
	secure, err := o.TLS.load(nil)
	if err != nil {
		return nil, err
	}
	f = &files{authorities: secure.Config().RootCAs}
	if f.module = o.Loaded; f.module == nil {
		f.module, err = s.cache.Load(o.Plugin, o.Manifest, o.SHA256)
	}
	return f, err
}

// share returns the adapter that already runs with these options and files, or
// nil.
func (s *Set) share(o *Options, f *files) *Adapter {
	a := s.join(o)
	if a == nil {
		return nil
	}
	a.changing.Lock()
	same := a.current.Load().runs(f)
	if same {
		a.mu.Lock()
		a.failed = ""
		a.mu.Unlock()
	}
	a.changing.Unlock()
	if !same {
		_ = a.Close() // it never returns an error
		return nil
	}
	return a
}

// join finds an adapter that runs with these options, and counts one more user
// of it.
func (s *Set) join(o *Options) *Adapter {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range slices.Backward(s.opened) {
		if a.options.Name == o.Name && a.options.same(o) {
			a.users++
			return a
		}
	}
	return nil
}

// leave counts one user less, and reports whether that was the last one.
func (s *Set) leave(a *Adapter) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.users == 0 {
		return false
	}
	if a.users--; a.users > 0 {
		return false
	}
	s.opened = slices.DeleteFunc(s.opened, func(b *Adapter) bool { return a == b })
	return true
}

// running returns the running adapters by name. While the configuration
// changes, two may have the same name, and the newer one counts.
func (s *Set) running() map[string]*Adapter {
	s.mu.Lock()
	defer s.mu.Unlock()
	byName := make(map[string]*Adapter, len(s.opened))
	for _, a := range s.opened {
		byName[a.options.Name] = a
	}
	return byName
}

// Reload makes one adapter run the module that is now at its path. If there is
// no adapter with this name, it returns [registry.ErrNotFound].
func (s *Set) Reload(name string) error {
	a := s.running()[name]
	if a == nil {
		return registry.ErrNotFound
	}
	return a.reload()
}

// Module returns the running module of an adapter, or nil.
func (s *Set) Module(name string) *guest.Module {
	if a := s.running()[name]; a != nil {
		return a.current.Load().Module
	}
	return nil
}

// Keys returns the cache keys of the running modules, for [guest.Cache.Prune].
func (s *Set) Keys() (keys []string) {
	for _, a := range s.running() {
		keys = append(keys, a.current.Load().Module.Key())
	}
	return keys
}

// Status describes the adapters, sorted by name.
func (s *Set) Status() (list []registry.PluginStatus) {
	running := s.running()
	for _, name := range slices.Sorted(maps.Keys(running)) {
		list = append(list, running[name].Status())
	}
	return list
}

// CleanUp closes the instances that are not used, and lets one instance of each
// adapter clean up.
func (s *Set) CleanUp() {
	for _, a := range s.running() {
		g := a.current.Load()
		g.pool.CloseUnused(time.Now())
		g.pages.trim()
		g.whole.Trim()
		g.poller.trim()
		g.pool.Tidy()
	}
}

// Close writes the values that adapters keep. All adapters must be closed.
func (s *Set) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.keeps {
		k.close()
	}
}

// keep returns the values of an adapter with this name. of identifies its
// module and configuration. Changes are not written until install is called.
func (s *Set) keep(name, of string) *keep {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.keeps[name]; k != nil && k.of == of {
		return k
	}
	path := ""
	if s.values != "" {
		path = filepath.Join(s.values, name+".json")
	}
	return openKeep(path, of, s.logger)
}

// install makes k the values of the adapter with this name, and has their
// changes written. It closes those that the adapter had before.
func (s *Set) install(name string, k *keep) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.keeps[name]; old != nil && old != k {
		old.close()
	}
	s.keeps[name] = k
	k.install()
}
