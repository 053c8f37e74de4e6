// Package etcd is the adapter for services in etcd. It reads what the clients
// of several frameworks write there. A [layout] says where each of them puts a
// service, and what its values look like.
//
// The files are client.go (the connection, logins and errors), scan.go (reads),
// layout.go and layout_*.go (what clients write), directory.go and record.go (how
// keys and values become a record), lookup.go, replica.go, watch.go, follow.go and
// stream.go (a copy of all services, and how it follows their changes), and
// order.go (revisions).
//
// # Watching
//
// A watch lists all keys below the prefix at one revision, and then follows
// every change after that revision. Only one node of a cluster watches. While it
// does, it answers lookups and lists from the watch's copy, unless the caller needs
// something newer. Each second, a linearizable read confirms that the copy is
// current. After five seconds without a confirmation, the watch ends.
//
// The watch of the official client is not used, because it resumes by itself
// after a lost connection. If etcd has lost its data meanwhile, it would wait for
// a revision that etcd reaches in days. Here, a watch ends with its stream, and
// the next one begins with a new list.
//
// # Absence
//
// Etcd deletes a key when somebody deletes it, and also when its lease ends. A
// service that vanishes counts as deregistered only if the lease of its last key
// is still there. Otherwise it may be that no client could renew its lease, for
// example because etcd was cut off.
package etcd

import (
	"sync"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A Source answers lookups of services from etcd. It is safe for concurrent use.
type Source struct {
	options  Options
	layout   *layout
	identity string
	client   *client
	order    *order
	replica  atomic.Pointer[replica] // the newest copy of all services; nil: there is none

	hasProgress atomic.Bool // a stream has reported its progress, so a silent one is broken

	running sync.WaitGroup
	mu      sync.Mutex // protects copying
	copying *copying   // the copy that is being made; nil: none is
}

var (
	_ registry.Source  = (*Source)(nil)
	_ registry.Lister  = (*Source)(nil)
	_ registry.Watcher = (*Source)(nil)
)

// New returns a source, or an error that lists all mistakes in o. It opens no
// connections, but the source must be closed.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	c, err := newClient(o)
	if err != nil {
		return nil, err
	}
	return &Source{options: o, layout: o.layout(), identity: o.identity(), client: c, order: newOrder()}, nil
}

// Can returns what the source can do.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: true, Watch: true, WatchAll: true, Ordered: true, Interval: s.options.Alive + lateness}
}

// Identity returns a text that changes with the address, the user, the selection
// and the mapping. Records that were made under another identity have to be
// verified.
func (s *Source) Identity() string { return s.identity }

// UnmatchedOptions returns the fields and health values that no instance has had.
func (s *Source) UnmatchedOptions() []registry.Unmatched {
	if s.layout.fields == nil {
		return nil
	}
	return s.layout.fields.Unmatched()
}

// Close ends the connection, and with it all watches. Nobody may call the source
// afterwards.
func (s *Source) Close() error {
	s.mu.Lock()
	s.client.stop() // from here on, no copy begins
	s.mu.Unlock()
	s.client.close()
	s.running.Wait()
	return nil
}

// mapping is part of the identity, so nodes with another value share no records.
// For a correction of one layout, raise [layout.edition] instead.
const mapping = 1

// identity returns a digest of everything that decides what etcd answers, and
// what record that makes.
func (o *Options) identity() string {
	return outbound.Identity(mapping, o.Address, o.Username, o.TLS, o.Layout, o.Prefix, o.Fields, o.HealthValues, o.Documents)
}
