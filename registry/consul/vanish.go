package consul

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// An agent that has lost its data deregisters its services one after the
	// other. So the other services of the node are looked at twice, with this
	// pause between.
	vanishPause = 500 * time.Millisecond

	// If more nodes than this lose a service at once, nobody has deregistered
	// an instance, so the nodes are not asked.
	maxVanished = 8
)

// vanished handles the first answer without a service that was there before. If
// the service comes back within the pauses, it was never gone.
func (f *follower) vanished(ctx context.Context, a *answer) error {
	meant := f.s.mayBeMeant(a, registry.Revision{Epoch: f.known.Epoch, Order: f.order})
	var before string
	for look := 0; meant && look < 2; look++ {
		if err := retry.Sleep(ctx, vanishPause); err != nil {
			return err
		}
		b, rec, err := f.ask(ctx, false)
		switch {
		case err != nil && !nameOnly(err):
			return err
		case b.rev.Epoch != f.known.Epoch:
			return errReset
		case rec != nil || err != nil:
			return f.show(ctx, b, rec, err)
		}
		a = b
		rest := f.s.rest(ctx, f.nodes, true, func(_ string, modified uint64) bool { return modified <= f.past.order() })
		meant = rest != "" && (look == 0 || rest == before)
		before = rest
	}
	return f.gone(ctx, a, meant)
}

// mayBeMeant reports whether an answer without a service is from a later state of the catalog that
// had the service, and cannot be due to lost rights.
func (s *Source) mayBeMeant(a *answer, had registry.Revision) bool {
	return a.rev.Epoch == had.Epoch && a.rev.Order > had.Order && !(a.denies && s.token.Last() == "")
}

// deregistered reports whether a service that a lookup has not found was removed on purpose, at any
// time since Consul gave the record have. The catalog shows that if each node of the service still
// has the index that it had then, and keeps its other services. A catalog that was lost and is
// filling up again has new nodes.
func (s *Source) deregistered(ctx context.Context, r read, a *answer, have *registry.Record) bool {
	var entries []struct {
		Node struct {
			Node        string
			ModifyIndex uint64
		}
		Service struct{ CreateIndex, ModifyIndex uint64 }
		Checks  []struct{ ModifyIndex uint64 }
	}
	deadline, bounded := ctx.Deadline()
	hurried := bounded && time.Until(deadline) < 2*vanishPause
	if have == nil || hurried || json.Unmarshal(have.Document, &entries) != nil {
		return false
	}
	indexes, created := map[string]uint64{}, map[string]uint64{}
	var changed uint64 // the last change that the record shows
	for _, e := range entries {
		changed = max(changed, e.Node.ModifyIndex, e.Service.ModifyIndex)
		for _, k := range e.Checks {
			changed = max(changed, k.ModifyIndex)
		}
		indexes[e.Node.Node] = e.Node.ModifyIndex
		created[e.Node.Node] = max(created[e.Node.Node], e.Service.CreateIndex)
	}
	had := have.Revision
	had.Order = cmp.Or(had.Order, changed) // a record of a download has none
	if !s.mayBeMeant(a, had) {
		return false
	}
	// If the registration of a node was the last change of the service, its agent may have just lost its
	// data. That is not so if one request has registered both, as for the first service of an external node.
	intact := func(node string, modified uint64) bool {
		return modified == indexes[node] && (modified < had.Order || modified == created[node])
	}
	nodes := slices.Sorted(maps.Keys(indexes))
	before := s.rest(ctx, nodes, false, intact)
	if before == "" || retry.Sleep(ctx, vanishPause) != nil || s.rest(ctx, nodes, false, intact) != before {
		return false
	}
	r.known = a.rev
	again, err := s.ask(ctx, r)
	return err == nil && again.rev.Epoch == a.rev.Epoch && again.rev.Token == a.rev.Token
}

// rest returns which services are left on nodes that lost one. It returns "" if
// something speaks against a deregistration of only that service: a node is
// gone, has no other services, or has an index that is not intact, because it was registered again.
func (s *Source) rest(ctx context.Context, nodes []string, watch bool, intact func(node string, modified uint64) bool) string {
	if len(nodes) > maxVanished {
		return ""
	}
	var all []string
	for _, name := range nodes {
		a, err := s.ask(ctx, read{path: "/v1/catalog/node/" + url.PathEscape(name), watch: watch})
		if err != nil {
			return "" // nobody can tell
		}
		var said struct {
			Node     struct{ ModifyIndex uint64 }
			Services map[string]struct{ Service string }
		}
		if json.Unmarshal(a.body, &said) != nil || !intact(name, said.Node.ModifyIndex) {
			return ""
		}
		var ids []string
		for id, service := range said.Services {
			if service.Service != "consul" { // a server always registers this itself, even if it has lost everything else
				ids = append(ids, id)
			}
		}
		if len(ids) == 0 {
			return ""
		}
		slices.Sort(ids)
		all = append(append(all, name), ids...)
	}
	return strings.Join(all, "\n")
}

// nodeRest is how long a node stays suspect after it was registered again,
// because it may have lost its data.
const nodeRest = 30 * time.Second

// A history remembers an index that was the newest one some time ago.
type history struct {
	old, recent uint64
	since       time.Time // when recent was the newest
}

func (h *history) add(order uint64, now time.Time) {
	switch {
	case h.since.IsZero():
		*h = history{order, order, now}
	case now.Sub(h.since) >= nodeRest:
		*h = history{h.recent, order, now}
	}
}

// order returns an index that was the newest one at least nodeRest ago, or the
// first one.
func (h *history) order() uint64 { return h.old }
