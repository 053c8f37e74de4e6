package node

import (
	"context"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

const checkAddressesEvery = 2 * time.Second

// servers returns what chooses among the source's addresses, or nil.
func (s source) servers() *outbound.Servers {
	if a, ok := s.Adapter.(interface{ Servers() *outbound.Servers }); ok {
		return a.Servers()
	}
	return nil
}

func (n *Node) serverLists() iter.Seq2[string, *outbound.Servers] {
	return func(yield func(string, *outbound.Servers) bool) {
		for name, s := range n.running.inOrder() {
			if list := s.servers(); list != nil && !yield(name, list) {
				return
			}
		}
	}
}

// followAddresses checks the addresses that requests have left, until the node closes.
func (n *Node) followAddresses() {
	n.repeat(checkAddressesEvery, func(ctx context.Context) {
		var checks sync.WaitGroup
		for _, list := range n.serverLists() {
			checks.Go(func() { list.Check(ctx, time.Now()) })
		}
		checks.Wait()
	})
}

// withServers adds the servers of the origins that are balanced.
func (n *Node) withServers(mirrors []registry.MirrorStatus) []registry.MirrorStatus {
	lists, services := maps.Collect(n.serverLists()), maps.Collect(n.serviceOrigins())
	for i := range mirrors {
		m := &mirrors[i]
		if origin := services[m.Name]; origin != nil {
			m.Service = origin.Naming().Service.Name
		}
		if list := lists[m.Name]; list != nil {
			m.Servers = statusOfServers(list)
		}
	}
	return mirrors
}

func statusOfServers(list *outbound.Servers) (servers []registry.ServerStatus) {
	for _, load := range list.Loads() {
		s := registry.ServerStatus{Address: load.Address, State: registry.ServerUp, Busy: load.Busy, Requests: load.Requests}
		if load.Left {
			s.State = registry.ServerLeftOut
		}
		if load.Err != nil {
			s.LastError = outbound.Redact(load.Err.Error())
		}
		servers = append(servers, s)
	}
	return servers
}

// addressFaults leaves out the registries that are down as a whole.
func (n *Node) addressFaults(ofRegistries []fault.Fault) (faults []fault.Fault) {
	for name, list := range n.serverLists() {
		if len(fault.Select(ofRegistries, name, fault.RegistryDown)) > 0 {
			continue
		}
		for _, dead := range list.Dead() {
			faults = append(faults, fault.OfAddress(name, dead.Address, fault.Reason{Cause: fault.CauseOf(dead.Err), Text: dead.Err.Error()}))
		}
	}
	return faults
}
