package dns

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/paging"
	"github.com/edgecache/edgecache/registry"
)

// nodes knows the addresses of the machines on which instances run. Registries
// list services, so it looks through all that this node holds, from time to
// time. It asks registries for the rest only if a machine is not among those, and
// if the rest is small: with a search domain, any mistyped name is that of a machine.
type nodes struct {
	mu    sync.Mutex // protects the fields below; it is held while the services are read, so that one query reads them for all
	read  time.Time
	asked time.Time // when registries were asked for what this node did not hold
	machines
}

// machines are those that one reading found.
type machines struct {
	of      map[string]*machine
	missing int  // services that could not be read
	all     bool // each registry has listed its services
}

// A machine has the address that its registry gives it, or else those of the
// instances on it.
type machine struct {
	own       bool
	addresses []netip.Addr
}

const (
	nodesKept   = 5 * time.Second
	readAtOnce  = 16
	mostMissing = 256 // services for which registries are asked
)

// node answers a question about a machine. The addresses are the same for all
// clients, so nobody gets them while filters decide who may see what.
func (w *worker) node(name string) []byte {
	if filters := w.s.o.Answerer.Filters; filters != nil && len(filters()) > 0 {
		return w.r.finish(codeRefused)
	}
	m, all := w.s.machine(name, &w.client)
	switch {
	case m != nil:
		return w.addresses(m.addresses...)
	case all:
		return w.none(codeNoName)
	}
	w.r.explains = explainUnreachable
	return w.r.finish(codeFailure)
}

// machine returns nil if no machine of that name is known. If all is true, there is
// none.
func (s *Server) machine(name string, c *client) (m *machine, all bool) {
	n := &s.nodes
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.read) > nodesKept {
		n.machines = s.machines(c, true)
		n.read = time.Now()
	}
	if n.of[name] == nil && n.missing > 0 && n.missing <= mostMissing && time.Since(n.asked) > nodesKept {
		n.machines = s.machines(c, false)
		n.read, n.asked = time.Now(), time.Now()
	}
	return n.of[name], n.all && n.missing == 0
}

// servicePages returns the names of all services.
func (s *Server) servicePages(ctx context.Context) iter.Seq2[registry.NamesPage, error] {
	return paging.Names(registry.NamesQuery{Kind: registry.KindService}, func(q *registry.NamesQuery) (registry.NamesPage, error) {
		return s.o.Answerer.Engine.Names(ctx, q)
	})
}

// machines looks through all services.
func (s *Server) machines(c *client, onlyCached bool) machines {
	ctx, cancel := context.WithTimeout(s.ctx, s.o.Timeout)
	defer cancel()
	found := machines{of: map[string]*machine{}, all: true}
	var mu sync.Mutex // protects found
	for page, err := range s.servicePages(ctx) {
		if err != nil {
			found.all = false
			return found
		}
		found.all = found.all && page.Complete
		var next atomic.Int64
		var workers sync.WaitGroup
		for range readAtOnce {
			workers.Go(func() {
				for i := next.Add(1) - 1; i < int64(len(page.Rows)); i = next.Add(1) - 1 {
					row := page.Rows[i]
					lookup := registry.Query{Registry: row.Registry, Name: row.Name, Kind: registry.KindService, MaxAge: -1, OnlyCached: onlyCached,
						Aside: true, Select: registry.Select{Health: registry.HealthMaintenance}, Attrs: c}
					answer, err := s.o.Answerer.Engine.Lookup(ctx, &lookup)
					mu.Lock()
					if err == nil {
						add(found.of, answer.Record)
					} else if !errors.Is(err, registry.ErrNotFound) {
						found.missing++
					}
					mu.Unlock()
				}
			})
		}
		workers.Wait()
	}
	return found
}

// add notes the machines on which a service runs.
func add(of map[string]*machine, rec *registry.Record) {
	for i := range rec.Instances {
		in := &rec.Instances[i]
		name := strings.ToLower(in.Node)
		if name == "" {
			continue
		}
		m := of[name]
		if m == nil {
			m = &machine{}
			if a, ok := ownAddress(rec, in); ok {
				m.own, m.addresses = true, []netip.Addr{a}
			}
			of[name] = m
		}
		if a, err := netip.ParseAddr(in.Main().Address); err == nil && !m.own && !slices.Contains(m.addresses, a.Unmap()) {
			m.addresses = append(m.addresses, a.Unmap())
		}
	}
}

// ownAddress returns the address of the machine itself, which Consul tells with
// each instance. That of a container, for example, is another.
func ownAddress(rec *registry.Record, in *registry.Instance) (netip.Addr, bool) {
	end := int(in.Raw.Off) + int(in.Raw.Len)
	if in.Raw.Len == 0 || end > len(rec.Document) {
		return netip.Addr{}, false
	}
	var of struct{ Node struct{ Address string } }
	if json.Unmarshal(rec.Document[in.Raw.Off:end], &of) != nil {
		return netip.Addr{}, false
	}
	a, err := netip.ParseAddr(of.Node.Address)
	return a.Unmap(), err == nil
}
