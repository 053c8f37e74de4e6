// Package consul answers lookups from a Consul cluster, over Consul's HTTP API.
// [Source] is the adapter.
//
// A lookup reads /v1/health/service once. A watch has one blocking query for
// each name or, if these are too many, one for all of them that says which to read
// again. The list of names is followed by another blocking query, on the catalog.
//
// The files are lookup.go, ask.go (requests, and which answers are believed),
// absence.go (whether a name is gone), element.go and mapping.go (how JSON
// becomes a record), watch.go, follow.go and vanish.go (watches), dump.go and
// dump_watch.go (the query for all), dump_changes.go (which unwatched services have
// changed), download.go and catalog.go (all services at once, for many lookups),
// agents.go and slots.go (how many queries may run at the same time), and datacenter.go.
// [Keys], in keys.go, is a second adapter, for prefixes of the KV store.
//
// # Absence
//
// Consul has no services without instances. It answers [] for a name that it
// does not know, but also for a service whose instances the token may not see.
// So [] means [registry.ErrNotFound] only if the server has a leader, does not
// say that ACLs have filtered the answer, and no longer lists the name. If
// Consul still lists the name, only this name cannot be read. If it lists
// nothing, not even its own service, no name can be read.
//
// With Options.Tags, a service may exist without an instance that has these
// tags. Its record then has no instances. Options.NodeMeta narrows the whole
// registry instead, both names and instances.
//
// When a node or a check fails, Consul still lists the instances, as critical.
// So an instance disappears only by being deregistered. The engine may forget a
// service at once if a watch reports its deletion as deliberate. A watch does
// so if the index has moved forward, and if each node that had the last
// instances is still registered as before, has other services, and keeps these
// for half a second. So the following cases do not count as deliberate:
//
//   - An agent restarted without its data. It deregisters everything that it
//     does not know, although that is still running.
//   - A node left, was removed, or was registered again in the last half
//     minute.
//   - The index went back.
//
// Some real deregistrations look the same. They do not count as deliberate
// either, so the engine keeps the record for its empty.grace:
//
//   - the deregistration of a node's only service,
//   - the deregistration of several services of a node within half a second,
//   - any deregistration that an anonymous reader sees where ACLs deny by
//     default.
//
// Two other cases wrongly count as deliberate:
//
//   - A token loses service:read for a single service, and the server is older
//     than 1.11 and does not say that it filters.
//   - An agent has lost its data, but has other services, and takes its node ID
//     from its configuration.
//
// # Old answers
//
// By default, reads are stale, which means that any server may answer. The
// source does not use an answer whose index is below the known one, or whose
// server has no leader or has not heard of it for 2 s. It asks the leader
// instead, with a consistent read. If the leader also gives a lower index,
// Consul was restored or begun anew, and a new epoch of [registry.Revision]
// begins. A query that blocks above a restored index is answered only at the
// end of its wait. That is 10 s for a short list of names, and 55 s at most.
// Then all watches begin again.
//
// If there is no leader to ask, the old answer is an error. Only a lookup that
// has nothing better returns it: stale, as old as the server's last contact, and
// with the wish that it is not stored (NoStore). Lookups under
// [registry.ReadThrough] ask the leader at once.
//
// The server may also be a node of edgecache. Its answers are as old and as stale
// as it says, and it is asked with no-cache where Consul's leader would be.
package consul

import (
	"cmp"
	"net/http"
	"sync"
	"sync/atomic"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// A Source answers lookups from Consul. It is safe for concurrent use.
type Source struct {
	options  Options
	client   *fetch.Client
	clock    *registry.Clock
	identity string
	ofKeys   bool          // it reads for [Keys]
	epoch    atomic.Uint64 // the epoch of new revisions
	token    *outbound.Renewed
	all      *rate.Limiter           // limits the calls of all watches together
	led      atomic.Int64            // when a server last showed that it has a leader, in Unix ns
	listing  atomic.Pointer[listing] // the last list of services; nil: none yet
	turn     *slots                  // lets one goroutine at a time fetch that list

	comparing *slots // protects compared
	compared  comparison

	noDownloadUntil atomic.Int64 // in Unix ns
	noDownloadSaid  sync.Once    // so that the log has the reason only once

	watches, lookups *slots
	watching         atomic.Int64 // how many blocking queries the watches want
	resting          atomic.Int64 // how many followers want none at the moment
	crowded          atomic.Bool  // the log says that they take turns
	agents           routes       // those that are asked over plain HTTP
	leave            sync.Once    // so that Close leaves agents only once

	mu     sync.Mutex                   // protects the fields below
	tagged *listing                     // the newest of the lists, whose answers may overtake each other; nil: none yet
	resets chan struct{}                // closed at the next reset
	broken map[string]registry.Revision // the last revision of each name in watches that ended with an error

	dump        *dumpWatch // the one that followers join; nil: none runs
	dumpFailure dumpFailure
	opening     *opening // nil: no follower is beginning
}

var (
	_ registry.Source           = (*Source)(nil)
	_ registry.RestrictedLister = (*Source)(nil)
	_ registry.Watcher          = (*Source)(nil)
	_ registry.ListWatcher      = (*Source)(nil)
	_ registry.ChangeLister     = (*Source)(nil)
)

// New returns a source, or an error that lists all mistakes in o. It opens no
// connections, but the source must be closed.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	token, err := o.token().Renewed(o.Logger.With("registry", o.Name))
	if err != nil {
		return nil, err
	}
	blocking := cmp.Or(o.Blocking, ownWatches)
	s := &Source{
		options: o, clock: registry.NewClock(nil, 0), token: token, identity: o.identity(token.Last()),
		all: rate.NewLimiter(rate.Inf, 0), broken: map[string]registry.Revision{}, resets: make(chan struct{}),
		turn: newSlots(1, 1), comparing: newSlots(1, 1),
		watches: newSlots(blocking, blocking), lookups: newSlots(ownLookups, ownLookups),
	}
	if o.Rate > 0 {
		s.all = rate.NewLimiter(rate.Limit(o.Rate), max(1, int(o.Rate)))
	}
	fo := o.fetch()
	fo.Header = s.authorize
	s.agents = agents.join(o.Address)
	fo.Plain = s.agents
	if s.client, err = fetch.New(fo); err != nil {
		agents.leave(s.agents)
		return nil, err
	}
	return s, nil
}

// Can returns what the source can do. As in Consul, names ignore case.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, Watch: true, WatchList: true, Ordered: true, FoldCase: true}
}

// Identity returns a text that changes with the address, the credentials, the
// selection and the mapping. Records that were made under another identity have
// to be verified.
func (s *Source) Identity() string { return s.identity }

// Servers returns what chooses among the addresses, for a proxy to the same Consul.
func (s *Source) Servers() *outbound.Servers { return s.client.Servers() }

// Close closes idle connections, unless another source shares them. Calls under
// way continue until their contexts end.
func (s *Source) Close() error {
	s.client.Close()
	s.leave.Do(func() { agents.leave(s.agents) })
	return nil
}

// authorize adds the token to a request.
func (s *Source) authorize(h http.Header) {
	if token := s.token.Get(); token != "" {
		h.Set("X-Consul-Token", token)
	}
}

// adopt takes over the epoch of a revision from a peer, or from before this source began.
func (s *Source) adopt(r registry.Revision) {
	for {
		e := s.epoch.Load()
		if r.Epoch <= e {
			return
		}
		s.clock.Observe(r.Epoch)
		if s.epoch.CompareAndSwap(e, r.Epoch) {
			s.restartWatches()
			return
		}
	}
}

// reset begins a new epoch after the index went back in the epoch old. If
// another goroutine has done that already, reset changes nothing. It returns
// the present epoch.
func (s *Source) reset(old uint64) uint64 {
	next := s.clock.Next(0)
	if s.epoch.CompareAndSwap(old, next) {
		if !s.ofKeys { // the index of a prefix also goes back when Consul forgets deleted keys
			s.options.Logger.Warn("Consul's index went back: it was restored or reset", "registry", s.options.Name)
		}
		s.restartWatches()
		return next
	}
	return s.epoch.Load()
}

// restartWatches ends the queries of an old epoch, which may block above a restored index.
func (s *Source) restartWatches() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.resets)
	s.resets, s.dump = make(chan struct{}), nil
}

// nextReset returns a channel that is closed when the next reset is noticed.
func (s *Source) nextReset() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resets
}
