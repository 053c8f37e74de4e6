package adapter

import "github.com/edgecache/edgecache/plugins/guest"

// Options returns those of the adapter, with the module that runs.
func (a *Adapter) Options() Options {
	o := a.options
	o.Loaded = a.current.Load().Module
	return o
}

// Load returns some options with their module loaded.
func (s *Set) Load(o Options) (Options, error) {
	if err := o.Validate(); err != nil {
		return o, err
	}
	f, err := s.read(&o)
	if err == nil {
		o.Loaded = f.module
	}
	return o, err
}

// Candidate identifies the loaded module with the options that decide what it answers.
func (o *Options) Candidate() guest.Candidate { return o.candidate(o.Loaded) }

func (o *Options) candidate(m *guest.Module) guest.Candidate {
	return guest.Candidate{Source: o.source(), Module: m, Settings: o.identity(m)}
}

// Replaced reports whether the module that was compared is no longer at its path.
func (s *Set) Replaced(o Options, c *guest.Comparison) bool {
	f, err := s.read(&o)
	return err == nil && f.module.Version() != c.New
}

// Refuse makes the status of an adapter say why its new version does not take over.
func (s *Set) Refuse(name string, why error) {
	if a := s.running()[name]; a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.failed = why.Error()
	}
}

// A tried identifies a version of an adapter.
type tried struct{ name, module, settings string }

// Warn keeps the warnings of a reload's trials, in place of the former ones. An adapter's status has
// its warning while the version that was tried runs.
func (s *Set) Warn(found []guest.Comparison) {
	warnings := map[tried]string{}
	for _, c := range found {
		if c.Kind == guest.KindAdapter {
			warnings[tried{c.Name, c.New, c.Candidate.Settings}] = c.Warning()
		}
	}
	s.warnings.Store(&warnings)
}

func (a *Adapter) warning() string {
	if all := a.set.warnings.Load(); all != nil && len(*all) > 0 {
		return (*all)[tried{a.options.Name, a.current.Load().Module.Version(), a.Identity()}]
	}
	return ""
}
