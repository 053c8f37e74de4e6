package guest

import "sync"

// keptRuntimes are the runtimes that the programs of a module share, see Keep.
type keptRuntimes struct {
	mu    sync.Mutex        // protects the field below
	first map[bool]*Program // the program that made a runtime, by ProgramOptions.Interpreted
}

// Keep makes the programs of the module share what wazero has decoded and compiled,
// until done is called. That saves time if there are many trials of one module.
// The programs must have the same host functions, and be freed before done.
func (m *Module) Keep() (done func()) {
	k := &keptRuntimes{first: map[bool]*Program{}}
	m.kept = k
	return func() {
		m.kept = nil
		k.mu.Lock()
		defer k.mu.Unlock()
		for _, p := range k.first {
			p.closeRuntime()
		}
	}
}

// lend gives a program the runtime for its engine. The first program makes that.
func (k *keptRuntimes) lend(p *Program, o *ProgramOptions) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.first[o.Interpreted] == nil {
		if err := p.compile(o); err != nil {
			return err
		}
		k.first[o.Interpreted] = p
	}
	first := k.first[o.Interpreted]
	p.runtime, p.compiled, p.kept = first.runtime, first.compiled, true
	return nil
}
