package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A handlerPlan has the handlers of a change until that is committed, and nil afterwards. The
// mirrors take a new configuration before the plugins do, and must have its handlers from then on.
type handlerPlan = atomic.Pointer[[]web.Named]

// checkHandlers refuses a handler without a mirror, because the one that was meant would answer without it.
func checkHandlers(cfg *config.Config, handlers []web.Named) error {
	var errs []error
	for _, h := range handlers {
		if !slices.ContainsFunc(cfg.MirrorNames(), func(name string) bool { return registry.MatchAny(h.Registries, name) }) {
			errs = append(errs, fmt.Errorf("filter %s: registries: a handler answers the requests of mirrors, and [%s] matches none; this node has [%s]",
				h.Name, strings.Join(h.Registries, ", "), strings.Join(cfg.MirrorNames(), ", ")))
		}
	}
	return errors.Join(errs...)
}

// handlers returns the handlers that requests meet.
func (n *Node) handlers(plan *handlerPlan) []web.Named {
	return n.reloads.former.withRefusal(n.plannedHandlers(plan))
}

// plannedHandlers returns the handlers of a plan. One that lags refuses the requests that it covers, as in [Node.ownFilters].
func (n *Node) plannedHandlers(plan *handlerPlan) []web.Named {
	lags := n.rollouts.Lags() // first, because a lag ends after the new version has taken over
	planned := plan.Load()    // likewise
	list := n.plugins.Handlers()
	if planned != nil {
		list = *planned
	}
	for _, lag := range lags {
		if web.Find(list, lag.Plugin) != nil && (*n.managed.Load())[lag.Plugin].kind == guest.KindFilter {
			list = slices.Clone(list)
			h := web.Find(list, lag.Plugin)
			h.Handler, h.Version = refusingHandler(lag.Reason), 0
		}
	}
	return list
}

// A refusingHandler has the reason why it answers nobody.
type refusingHandler string

func (why refusingHandler) Handle(context.Context, web.Call) (*web.Result, error) {
	return nil, fmt.Errorf("%w: %s", web.ErrBusy, why)
}

func (refusingHandler) Kept() {}

func (refusingHandler) Unused(_, _ string) {}

// neededBy returns the handlers of a member's mirror, in their order. The caller holds
// n.reloading, or the node does not run yet.
func (n *Node) neededBy(mirror string) (needs []neededPlugin) {
	for _, h := range n.plannedHandlers(n.planned) {
		if registry.MatchAny(h.Registries, mirror) {
			needs = append(needs, neededPlugin{Name: h.Name, Services: orAll(h.Services)})
		}
	}
	lacked := slices.Concat(n.peerHandlers, n.reloads.former.dropped)
	slices.SortFunc(lacked, handlerFact.compare)
	for _, f := range slices.Compact(lacked) {
		if f.Mirror == mirror {
			needs = f.addTo(needs)
		}
	}
	return needs
}

// withNeeds returns the setup of a mirror that answers nobody while the node lacks a needed handler.
func withNeeds(s server.Setup, needs []neededPlugin) server.Setup {
	if len(needs) == 0 {
		return s
	}
	s.Needs = nil
	for _, need := range needs {
		s.Needs = append(s.Needs, need.Name)
	}
	all, name := s.Handlers, s.Options.Name
	s.Handlers = func() []web.Named {
		list := all()
		if need := unmet(needs, list, name); need != nil { // the server refuses when it misses the name
			return slices.DeleteFunc(slices.Clone(list), func(h web.Named) bool { return h.Name == need.Name })
		}
		return list
	}
	return s
}

// handlerFaults say which mirrors answer nobody because the node lacks a handler, or may lack one.
func (n *Node) handlerFaults() (faults []fault.Fault) {
	for _, p := range n.mirrors.list() {
		in, _ := n.inheritedMirror(p.name)
		if in.unheard {
			faults = append(faults, fault.WithRemedy(fault.MirrorUnusable, p.name, unheardMirror(p.name),
				"start the nodes of gossip.join, or repair the network to them; `edgecache status` says why this node is not synced"))
			continue
		}
		need := unmet(in.Handlers, n.plugins.Handlers(), p.name)
		if need == nil {
			continue
		}
		who := "the members answer"
		remedy := fmt.Sprintf("add it to the mirror's handlers, or give filters an entry %s, in the same order as on the members, and reload", need.entry(p.name))
		if n.reloads.former.refuses(p.name) {
			who, remedy = "it has answered", remedy+"; if the change is meant, make it on the other members too, and let this one reach them"
		}
		faults = append(faults, fault.WithRemedy(fault.MirrorUnusable, p.name,
			fmt.Sprintf("mirror %s: %s through the handler %s, which this node lacks, or has for fewer paths or in another order, so it refuses all requests", p.name, who, need.Name), remedy))
	}
	return faults
}

// lacksModule reports whether this is a member that has no module yet for an entry that covers one of
// some registries. Only the module says whether the entry is needed, and whether it is a handler.
func (n *Node) lacksModule(registries ...string) bool {
	for name, p := range *n.managed.Load() {
		covers := slices.ContainsFunc(registries, func(in string) bool { return registry.MatchAny(p.covers.Registries, in) })
		if p.kind == guest.KindFilter && covers && !n.runsEntry(name) {
			return n.importer == nil
		}
	}
	return false
}

// runsEntry reports whether the node has a module for an entry of `filters`.
func (n *Node) runsEntry(name string) bool {
	isFilter := slices.ContainsFunc(n.plugins.Filters(), func(f registry.NamedFilter) bool { return f.Name == name })
	return isFilter || web.Find(n.plugins.Handlers(), name) != nil
}
