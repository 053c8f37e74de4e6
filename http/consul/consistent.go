package consul

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

// The entries of Options.AllowStale are staleServices, or staleKeys and a prefix.
const (
	staleServices = "services"
	staleKeys     = "kv/"
)

// CheckAllowStale returns an error if a text cannot be an entry of Options.AllowStale.
func CheckAllowStale(entry string) error {
	if entry != staleServices && !strings.HasPrefix(entry, staleKeys) || strings.Contains(entry, "*") {
		return fmt.Errorf("%.80q: %s, or %s and the beginning of keys expected, such as kv/traefik", entry, staleServices, staleKeys)
	}
	return nil
}

// consistent reports whether a request demands the leader's answer, and the operator
// has not waived that. about is staleServices, or staleKeys and a key.
func (a *api) consistent(c face.Call, about string) bool {
	if _, ok := c.Query("consistent"); !ok {
		return false
	}
	waived := false
	for _, entry := range a.AllowStale {
		if strings.HasPrefix(about, entry) {
			waived = true
			a.Waivers.Try(entry)
		}
	}
	return !waived
}

// checkModes refuses a request that demands the leader's answer, and also allows an older one.
func checkModes(c face.Call) error {
	_, consistent := c.Query("consistent")
	for _, mode := range []string{"stale", "cached"} {
		if _, ok := c.Query(mode); ok && consistent {
			return refuse(http.StatusBadRequest, "Cannot specify ?%s with ?consistent, conflicting semantics.", mode)
		}
	}
	return nil
}

// fromMemory begins each refusal of a consistent read. Adapters of type consul look
// for this text, and then ask for the newest answer that the node has.
const fromMemory = "consistent: this node answers from memory"

// checkConsistent refuses a consistent read that the node cannot pass on to the registries. A
// leaf cannot, because its parent would not ask the leader.
func (a *api) checkConsistent(c face.Call) error {
	if err := checkModes(c); err != nil {
		return err
	}
	if a.Leaf {
		return refuse(http.StatusBadRequest, "%s; leave that out, ask Consul or a member, or set consul.allow_stale", fromMemory)
	}
	return nil
}

// readThrough has the node fetch the latest state of a name from the first of these
// registries that has it, so that the lookups which follow are consistent.
func (a *api) readThrough(c face.Call, kind registry.Kind, from []string, name string) error {
	if err := a.checkConsistent(c); err != nil {
		return err
	}
	for _, in := range from {
		switch f := c.ReadThrough(kind, []registry.Key{{Registry: in, Name: name}})[0]; {
		case errors.Is(f.Err, registry.ErrNotFound):
		case errors.Is(f.Err, registry.ErrDenied):
			return failure(f.Err)
		case f.Err != nil:
			return inconsistent(f.Err)
		case f.Result.Stale && kind == registry.KindKeys: // unlike a service, a lock must not outlast its key
			return inconsistent(errors.New("the keys have vanished, and empty.grace is not over"))
		default:
			return nil
		}
	}
	return nil
}

// readAtOnce is how many services are read through within one timeout, which a registry's
// rate must allow.
const readAtOnce = 64

// readAllThrough does the same for all that a view is made of.
func (a *api) readAllThrough(c face.Call, view *face.ViewQuery) error {
	if err := a.checkConsistent(c); err != nil {
		return err
	}
	var keys []registry.Key
	for _, in := range view.From {
		for page, err := range paging.Names(registry.NamesQuery{Registry: in, Kind: registry.KindService, Listed: true}, c.ReadNamesThrough) {
			if err != nil {
				return inconsistent(err)
			}
			for _, row := range page.Rows {
				keys = append(keys, registry.Key{Registry: row.Registry, Name: row.Name})
			}
		}
	}
	if view.NewTags != nil { // Consul's list has them
		return nil
	}
	for some := range slices.Chunk(keys, readAtOnce) {
		if list, err := face.NewList(c.ReadThrough(registry.KindService, some), false); err != nil || list.Lack != nil {
			return inconsistent(cmp.Or(err, list.Lack))
		}
	}
	return nil
}

// inconsistent refuses a consistent read for which the registry has no answer.
func inconsistent(why error) error {
	return refuse(http.StatusInternalServerError, "%s only if consul.allow_stale says so: %v", fromMemory, why)
}

// contact is like the function of that name, and also confirms a consistent read.
func (q *query) contact(c face.Call, index uint64, from *registry.Answer) {
	if contact(c, index, from); q.consistent && !from.Stale {
		c.SetHeader("X-Consul-Effective-Consistency", "consistent")
	}
}
