package nacos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/internal/model/paging"
	"github.com/edgecache/edgecache/registry"
)

const (
	publicSpace  = "public"
	defaultGroup = "DEFAULT_GROUP"
	groupEnd     = "@@" // between a group and the name of a service

	// AllGroups as Place.Group says that the names of a registry have the form
	// GROUP@@service.
	AllGroups = "*"
)

// Places are what a reload may change. Nobody changes them once a server has them.
type Places struct {
	Registries []Place   // in the order of the configuration
	Proxy      *Upstream // nil: nothing is passed on
	Proxied    string    // the registry whose Nacos that is
	Leaf       bool      // the node can have no proxy
	Unknown    bool      // it has yet to learn its registries
}

// A Place says where clients find a registry.
type Place struct {
	Registry  string
	Kind      registry.Kind
	Namespace string
	Group     string // only services have one
	Nacos     bool   // its documents are Nacos's own
	OnDown    ondown.Policy
}

// serves reports whether the registry has the names of a namespace and a group, and with
// which prefix.
func (r *Place) serves(kind registry.Kind, namespace, group string) (prefix string, ok bool) {
	group = cmp.Or(group, defaultGroup)
	switch {
	case r.Kind != kind || cmp.Or(r.Namespace, publicSpace) != cmp.Or(namespace, publicSpace):
		return "", false
	case kind != registry.KindService || r.Group == group:
		return "", true
	}
	return group + groupEnd, r.Group == AllGroups
}

// A source is where to look for the names of a namespace and a group.
type source struct {
	registry string // "": all of the kind
	prefix   string // of its names
	onDown   ondown.Policy
}

// sources returns where to look, in order. It refuses what no registry covers,
// because "there is nothing" could be wrong.
func (p *Places) sources(kind registry.Kind, namespace, group string) ([]source, error) {
	namespace, group = cmp.Or(namespace, publicSpace), cmp.Or(group, defaultGroup)
	var out []source
	all := true
	for _, r := range p.Registries {
		prefix, ok := r.serves(kind, namespace, group)
		if ok {
			out = append(out, source{r.Registry, prefix, r.OnDown})
		}
		if r.Kind == kind && (!ok || prefix != "") {
			all = false
		}
	}
	switch {
	case p.Unknown:
		return []source{{}}, nil // the cache says why it has no answer
	case len(out) == 0 && kind == registry.KindService:
		return nil, unserved("no registry of this node has the services of the group %.100q in the namespace %.100q; "+
			"add one of type nacos, or set nacos.namespace and nacos.group", group, namespace)
	case len(out) == 0:
		return nil, unserved("no registry of this node is of the kind %s in the namespace %.100q; add one, or set nacos.namespace", kind, namespace)
	case all: // the cache then resolves the name as for every other protocol
		return []source{{}}, nil
	}
	return out, nil
}

// isNacos reports whether the documents of a registry are Nacos's own.
func (p *Places) isNacos(name string) bool {
	return slices.ContainsFunc(p.Registries, func(r Place) bool { return r.Nacos && r.Registry == name })
}

// proxies reports whether a registry reads from the Nacos that gets the other requests.
func (p *Places) proxies(name string) bool {
	return p.Proxy != nil && slices.Contains(p.Proxy.Registries, name)
}

// errHiddenForNow is the absence of a name that a filter may allow later. It reads as any other.
var errHiddenForNow = fmt.Errorf("%w", registry.ErrNotFound)

// find looks up a name. The error is [registry.ErrNotFound] only if every registry says
// so, or if the caller may not see the name.
func (c *call) find(kind registry.Kind, namespace, group, name string, sel registry.Select) (*registry.Result, error) {
	sources, err := c.places.sources(kind, namespace, group)
	if err != nil {
		return nil, err
	}
	var failed error
	absent := registry.ErrNotFound
	for _, s := range sources {
		key := registry.Key{Registry: s.registry, Name: s.prefix + name}
		out, err := c.Lookup(c.ctx, kind, key, sel)
		if out != nil {
			c.noteLookup(key, &out.Answer, err)
		}
		if out != nil && out.Selection.Unsteady {
			absent = errHiddenForNow
		}
		switch {
		case err == nil:
			return out, nil
		case errors.Is(err, registry.ErrDenied):
			return nil, absent
		case errors.Is(err, registry.ErrNotFound), errors.Is(err, registry.ErrNoRegistry): // the token's rules hide the registry
		case s.onDown.Ends(outcomeOf(err)) || errors.Is(err, registry.ErrFilterFailed):
			return nil, err
		default:
			failed = cmp.Or(failed, err)
		}
	}
	return nil, cmp.Or(failed, absent)
}

// outcomeOf returns what the one registry of a failed lookup has contributed.
func outcomeOf(err error) registry.Outcome {
	if failed, ok := errors.AsType[*registry.LookupError](err); ok && len(failed.Registries) > 0 {
		return failed.Registries[0]
	}
	return registry.Outcome{}
}

// unlisted reports whether the last complete list of each Nacos lacks a service, and all
// other registries say that they have none. Their lists may be as old as their TTL.
func (c *call) unlisted(s service) bool {
	for _, r := range c.places.Registries {
		prefix, ok := r.serves(registry.KindService, s.Namespace, s.GroupName)
		if ok && !c.lacks(r, prefix+s.ServiceName) {
			return false
		}
	}
	return !c.places.Unknown
}

func (c *call) lacks(r Place, name string) bool {
	if !r.Nacos {
		_, err := c.Lookup(c.ctx, r.Kind, registry.Key{Registry: r.Registry, Name: name}, registry.DefaultSelect)
		return errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrNoRegistry)
	}
	page, err := c.Names(c.ctx, &registry.NamesQuery{Registry: r.Registry, Prefix: name, Limit: 1})
	listed := len(page.Rows) > 0 && page.Rows[0].Name == name
	return err == nil && page.Complete && !listed || errors.Is(err, registry.ErrNoRegistry)
}

// names returns the names of a namespace and a group, sorted. It fails rather than
// say that there are none while a registry has not told its own.
func (c *call) names(kind registry.Kind, namespace, group string) ([]string, error) {
	sources, err := c.places.sources(kind, namespace, group)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	var failed error
	read := func(q *registry.NamesQuery) (registry.NamesPage, error) { return c.Names(c.ctx, q) }
	for _, s := range sources {
		for page, err := range paging.Names(registry.NamesQuery{Registry: s.registry, Prefix: s.prefix, Kind: kind}, read) {
			if !errors.Is(err, registry.ErrNoRegistry) {
				failed = cmp.Or(failed, err)
				c.noteLookup(registry.Key{Registry: s.registry}, &registry.Answer{Hit: true, Stale: page.Stale || err != nil}, nil)
			}
			for _, row := range page.Rows {
				names[strings.TrimPrefix(row.Name, s.prefix)] = true
			}
		}
	}
	if len(names) == 0 && failed != nil {
		return nil, failed
	}
	return slices.Sorted(maps.Keys(names)), nil
}

// checkListed returns an error while the node has no names of a Nacos that serves a group.
// Clients would take the names of the other registries for all, and drop the rest.
func (c *call) checkListed(namespace, group string) error {
	for _, r := range c.places.Registries {
		if _, ok := r.serves(registry.KindService, namespace, group); !ok || !r.Nacos {
			continue
		}
		if _, err := c.Names(c.ctx, &registry.NamesQuery{Registry: r.Registry, Limit: 1}); err != nil && !errors.Is(err, registry.ErrNoRegistry) {
			return err
		}
	}
	return nil
}
