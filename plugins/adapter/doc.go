// Package adapter runs the plugins that answer lookups, like a registry. An
// [Adapter] is a [registry.Source]. It also lists names and watches changes, if
// its module can.
//
// An adapter asks its registry over HTTP, sockets or the DNS. Package allowlist
// decides what it may reach. The host puts secrets into headers, so the guest
// need not see them. An adapter can also keep values on this node, in a file of its
// own.
//
// The instances and the calls that wait are those of plugins/internal/calls. transfer.go
// follows a request from the guest's head to the end of its handle.
//
// outage.go tells the failures of a registry from those of its adapter, and watch_longpoll.go
// a quiet registry from one that hangs.
//
// A module without a lookup is only polled, see poller.go.
//
// stream.go bounds the pace of a guest that streams changes. What a guest's sockets
// read ahead is decided in plugins/internal/descriptor.
//
// A [Set] has all adapters of a node. If a reload does not change an adapter,
// the adapter goes on running. A new module may read the same data differently, so
// the answers of the former one become stale. While the registry is known to fail or
// hang, a client waits only for cache.verify before it gets such an answer. If only
// the new module can list or watch, the node begins to do so. The lines of plugin logs
// begin anew when a reload of the configuration changes the registry or its module.
//
// A [Trial] and a [Fixture] run a module without a node, with recorded answers
// of its registry. [Record] records these answers.
package adapter
