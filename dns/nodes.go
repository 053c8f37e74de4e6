package dns

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// nodes knows the machines on which instances run. Registries list services, so it
// looks through all that this node holds, from time to time. It asks registries for
// the rest only if a machine is not among those, and if the rest is small: with a
// search domain, any mistyped name is that of a machine.
type nodes struct {
	last atomic.Pointer[machines]

	mu        sync.Mutex // protects the fields below; it is held while the services are read, so that one query reads them for all
	asked     time.Time  // when registries were asked for what this node did not hold
	corrected time.Time  // when a reading was replaced before its time
}

// machines are those that one reading found.
type machines struct {
	of      map[string]*machine
	run     map[string][]registry.Key // the services on each machine
	missing int                       // services that could not be read
	stale   int                       // those that may have other machines by now
	all     bool                      // each registry has listed its services
	read    time.Time
	size    int // bytes charged to the engine
}

// noteService notes on which machines a service runs. It keeps copies, as a machine does.
func (ms *machines) noteService(rec *registry.Record) {
	key := registry.Key{Registry: strings.Clone(rec.Key.Registry), Name: strings.Clone(rec.Key.Name)}
	for i := range rec.Instances {
		name := strings.ToLower(rec.Instances[i].Node)
		if known := ms.run[name]; name != "" && (len(known) == 0 || known[len(known)-1] != key) {
			ms.run[strings.Clone(name)] = append(known, key)
		}
	}
}

const (
	nodesKept   = 5 * time.Second
	readAtOnce  = 16
	mostMissing = 256 // services for which registries are asked
)

// node answers a question about a machine. Consul also has machines without
// services, which no list of services shows.
func (w *worker) node(t *target, hasConsul, passesOn bool) ([]byte, outcome) {
	name, all := asString(t.service), true
	for _, of := range t.registries {
		w.view = w.s.viewOf(of)
		found := w.machines(name)
		if found == nil {
			return nil, later
		}
		if m := found.of[name]; m != nil {
			if reply, what, ok := w.confirmed(name, m); ok {
				return reply, what
			}
		}
		complete := found.all && found.missing == 0 && found.stale <= mostMissing
		all = all && complete
	}
	switch {
	case passesOn && w.filtered(): // Consul would also answer for a machine that the filters hide
		return w.r.finish(codeRefused), answered
	case passesOn:
		return nil, passedOn
	case all && !hasConsul:
		return w.none(codeNoName), answered
	case all: // after REFUSED, the C library would not try its next search domain
		w.r.explains = explainNotSupported
		return w.r.finish(codeFailure), answered
	}
	return w.failure(nil), answered
}

// confirmed answers for a machine with the freshness of a service on it. A reading
// refreshes nothing, but this lookup does. ok is false if the machine turns out to
// be gone.
func (w *worker) confirmed(name string, m *machine) (reply []byte, what outcome, ok bool) {
	w.lookup = registry.Query{Registry: m.service.Registry, Name: m.service.Name, Kind: registry.KindService, MaxAge: -1,
		OnlyCached: !w.patient, Aside: true, Timeout: w.s.o.Timeout, Attrs: &w.client}
	a, err := w.s.o.Answerer.Engine.Lookup(w.s.ctx, &w.lookup)
	w.noteLookup(&a, err)
	changed := err != nil || a.Record.Hash() != m.hash
	switch {
	case !w.patient && (changed && m.stale || w.mustWait(&a, err)):
		return nil, later, true
	case err != nil && !isAbsent(err):
		return w.failure(err), answered, true
	case err != nil || changed && m.stale:
		if m = w.view.correct(name, m, &w.client); m == nil {
			return nil, answered, false
		}
	}
	if w.filtered() {
		var undecided bool
		if m, undecided = w.visible(name, m); undecided {
			return nil, later, true
		} else if m == nil {
			return w.r.finish(codeRefused), answered, true
		}
	}
	ttl := w.ttlOf(&a)
	if changed {
		ttl = min(w.s.ttl, ttl, doubtTTL)
	}
	w.machine(m, ttl)
	reply, what = w.finishRecords(ttl)
	return reply, what, true
}

func (w *worker) filtered() bool {
	filters := w.s.o.Answerer.Filters
	return filters != nil && len(filters()) > 0
}

// screening returns the strictest screening of the registries that read from a Consul.
func (w *worker) screening() (s registry.Screening) {
	if !w.filtered() {
		return s
	}
	for _, r := range w.s.o.Datacenters().Consuls() {
		s = max(s, registry.ScreeningOf(w.s.o.Answerer.Filters(), r.Name))
	}
	return s
}

// visible returns as much of a machine as the client could learn from the instances on it
// that the filters keep, or nil if they keep none. undecided says that it takes a patient
// worker to know.
func (w *worker) visible(name string, m *machine) (seen *machine, undecided bool) {
	for _, key := range w.view.nodes.last.Load().run[name] {
		w.lookup = registry.Query{Registry: key.Registry, Name: key.Name, Kind: registry.KindService, MaxAge: -1, OnlyCached: true,
			Aside: true, Select: registry.Select{Health: registry.HealthMaintenance}}
		out := &w.result
		if err := w.s.o.Answerer.Answer(w.s.ctx, &w.lookup, &w.client, out); !w.patient && errors.Is(err, registry.ErrFilterFailed) {
			return nil, true
		} else if err != nil {
			continue
		}
		out.Selection.Expand(out.Record)
		for _, i := range out.Selection.Picks {
			switch in := &out.Record.Instances[i]; {
			case !strings.EqualFold(in.Node, name):
			case m.own:
				return m, false
			default:
				seen = cmp.Or(seen, new(machine))
				seen.addInstance(in, &out.Answer)
			}
		}
	}
	return seen, false
}

// machines returns a reading in which to look for a machine, or nil if that takes
// a patient worker.
func (w *worker) machines(name string) *machines {
	n := &w.view.nodes
	found := n.last.Load()
	if found != nil && found.of[name] != nil && (w.lastResort || time.Since(found.read) <= nodesKept) {
		return found
	}
	if !w.patient {
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if found = n.last.Load(); found == nil || time.Since(found.read) > nodesKept {
		found = w.view.readMachines(&w.client, true)
	}
	unsure := max(found.missing, found.stale) // a spare copy may lack a new machine
	worthAsking := unsure > 0 && unsure <= mostMissing
	if found.of[name] == nil && worthAsking && time.Since(n.asked) > nodesKept {
		found = w.view.readMachines(&w.client, false)
		n.asked = time.Now()
	}
	return found
}

// correct reads the services again for a machine that is outdated, but at most once
// a second. It returns nil if the machine is gone.
func (v *view) correct(name string, outdated *machine, c *client) *machine {
	n := &v.nodes
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.last.Load().of[name] == outdated && time.Since(n.corrected) > time.Second {
		v.readMachines(c, true)
		n.corrected = time.Now()
	}
	return n.last.Load().of[name]
}

// readMachines looks through all services, and keeps the result. The caller holds
// the lock of the nodes.
func (v *view) readMachines(c *client, onlyCached bool) *machines {
	ctx, cancel := context.WithTimeout(v.s.ctx, v.s.o.Timeout)
	defer cancel()
	found := &machines{of: map[string]*machine{}, run: map[string][]registry.Key{}, all: true}
	var mu sync.Mutex // protects found
	for page, err := range v.servicePages(ctx) {
		found.all = found.all && err == nil && page.Complete
		var next atomic.Int64
		var workers sync.WaitGroup
		for range readAtOnce {
			workers.Go(func() {
				for i := next.Add(1) - 1; i < int64(len(page.Rows)); i = next.Add(1) - 1 {
					row := page.Rows[i]
					lookup := registry.Query{Registry: row.Registry, Name: row.Name, Kind: registry.KindService, MaxAge: -1, OnlyCached: onlyCached,
						Aside: true, Select: registry.Select{Health: registry.HealthMaintenance}, Attrs: c}
					answer, err := v.s.o.Answerer.Engine.Lookup(ctx, &lookup)
					mu.Lock()
					if err == nil {
						addMachines(found.of, &answer, v.s.o.Datacenters())
						found.noteService(answer.Record)
						if answer.Stale {
							found.stale++
						}
					} else if !isAbsent(err) {
						found.missing++
					}
					mu.Unlock()
				}
			})
		}
		workers.Wait()
	}
	found.read = time.Now()
	v.keep(found)
	return found
}

// keep replaces the last reading, and lets the engine's memory pay for the new one.
func (v *view) keep(found *machines) {
	found.size = registry.SizeOf(found.of) + registry.SizeOf(found.run)
	more := found.size
	if old := v.nodes.last.Swap(found); old != nil {
		more -= old.size
	}
	v.s.o.Answerer.Engine.Charge(more)
}
