// Package redis answers lookups from Redis or Valkey, and reports changes of
// their keys. [Source] is the adapter.
//
// The name of a record is that of a key, see [registry.NameOfKey]. Depending on the kind
// of the registry, the value is a document, or has the instances of a service.
//
// The files are lookup.go, read.go and transact.go (the commands), document.go and
// service.go (how a value becomes a record), server.go (what INFO says), history.go
// (whether a missing key was deleted or lost), follow.go, listen.go and inbox.go
// (changes), trial.go (whether the server reports any), list.go, link.go and
// address.go (connections), guard.go, trim.go (answers that are too large), write.go
// and write_condition.go (setting and deleting values), order.go (which write of a
// feed is the last), and failure.go.
//
// # Changes
//
// Millions of keys are neither listed nor watched one by one. The source is a
// [registry.Feed] instead: the server tells the name of each key that changes
// (CLIENT TRACKING with BCAST), and the engine invalidates it on all nodes. If
// the server cannot do that, answers are fresh for a short time only.
//
// # Absence
//
// A server without its data says of every key that it does not exist, so
// absence alone proves nothing. Each record has the server's name for the
// history of its data set. If a key is gone, and the server has begun another
// history since, the key may be lost, unless the same process has been the master
// all the time. The source then reports a failure for half a minute, and the
// engine goes on with the old record. In any other case the key has been deleted,
// has expired or was evicted.
//
// # Writes
//
// A write first reads from the key's server, so a server that is down fails the write
// before it is sent. Then the source sends one command, once, or once more to the new master if
// a demoted one has refused it. For If-Match, the engine
// compares the hash of what was read, and a script writes only if the key still has
// that content. The engine invalidates the name afterwards. If the node dies before
// that, the server's own report of the change invalidates it.
package redis

import (
	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/registry"
)

// A Source answers lookups from Redis. It is safe for concurrent use.
type Source struct {
	options   Options
	secure    certs.Client
	addresses []address
	prefixes  []string
	identity  string
	link      link
	histories histories
	trial     trial
	shards    shards
	order     *order // nil: no feed of this node writes to the registry
	foreign   foreignOrder
}

var (
	_ registry.Source = (*Source)(nil)
	_ registry.Lister = (*Source)(nil)
	_ registry.Feed   = (*Source)(nil)
	_ registry.Writer = (*Source)(nil)
)

// New returns a source, or an error that lists all mistakes in o. It opens no
// connections, but the source must be closed.
func New(o Options) (*Source, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	o = o.withDefaults()
	secure, err := o.TLS.Load(o.Logger)
	if err != nil {
		return nil, err
	}
	s := &Source{options: o, secure: secure, prefixes: o.prefixes(), identity: o.identity()}
	s.addresses, _ = o.addresses() // Validate has reported the mistakes
	s.link.closing = make(chan struct{})
	s.link.open = func() (rueidis.Client, error) { return s.options.connect(secure, &s.link.names) }
	return s, nil
}

// Can returns what the source can do. The source itself judges whether a
// missing key is deliberate, so the engine need not doubt it.
func (s *Source) Can() registry.Capabilities {
	return registry.Capabilities{List: s.options.List, PushEmpty: true, AnyKey: s.options.Kind == registry.KindValue}
}

// Identity returns a text that changes with the server, the user, and
// everything else that decides what the records hold.
func (s *Source) Identity() string { return s.identity }

// Close closes all connections. Calls under way fail.
func (s *Source) Close() error {
	s.link.close()
	return nil
}
