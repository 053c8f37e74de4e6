package consul

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/fnv"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/internal/paging"
	"github.com/edgecache/edgecache/registry"
)

// A catalog has all services at one moment.
type catalog struct {
	found []face.Found
	index uint64          // of the newest change, with a hash of the content
	from  registry.Answer // the age of the list of names
}

// services answers GET /v1/catalog/services.
func (a *api) services(c face.Call) error {
	return a.all(c, func(all *catalog, q query) (any, error) {
		names := map[string][]string{}
		for i := range all.found {
			out := &all.found[i].Result
			if q.filter == nil && len(q.meta) == 0 {
				names[out.Record.Key.Name] = tagsOf(out)
				continue
			}
			picked, err := pick(a.elements(out.Record), out, &q)
			if err == nil {
				picked, err = rowsOf(picked, q)
			}
			if err != nil {
				return nil, err
			}
			if len(picked) > 0 {
				if names[out.Record.Key.Name], err = tagsIn(picked); err != nil {
					return nil, err
				}
			}
		}
		return names, nil
	})
}

// tagsOf returns the tags of the selected instances, never nil. Filters may have
// left out the others.
func tagsOf(out *registry.Result) []string {
	tags := []string{}
	out.Selection.Expand(out.Record)
	for _, i := range out.Selection.Picks {
		tags = append(tags, out.Record.Instances[i].Tags...)
	}
	slices.Sort(tags)
	return slices.Compact(tags)
}

// tagsIn returns the tags of some rows.
func tagsIn(rows [][]byte) ([]string, error) {
	tags := []string{}
	for _, raw := range rows {
		var of struct{ ServiceTags []string }
		if err := json.Unmarshal(raw, &of); err != nil {
			return nil, err
		}
		tags = append(tags, of.ServiceTags...)
	}
	slices.Sort(tags)
	return slices.Compact(tags), nil
}

// state answers GET /v1/health/state/{name}.
func (a *api) state(c face.Call) error {
	state := strings.Clone(c.Name())
	if !slices.Contains([]string{"any", "passing", "warning", "critical"}, state) {
		return refuse(http.StatusBadRequest, "state %q: any, passing, warning or critical expected", state)
	}
	return a.all(c, func(all *catalog, q query) (any, error) {
		seen, list := map[[2]string]bool{}, [][]byte{}
		err := a.each(all, &q, func(raw []byte) error {
			checks, err := checksIn(raw)
			for _, k := range checks {
				if id := [2]string{k.Node, k.CheckID}; !seen[id] && (state == "any" || state == k.Status) {
					seen[id] = true
					list = append(list, k.raw)
				}
			}
			return err
		})
		if err == nil {
			list, err = filter[check](q, list)
		}
		return json.RawMessage(join(list)), err
	})
}

// nodes answers GET /v1/catalog/nodes with the nodes on which instances run.
func (a *api) nodes(c face.Call) error {
	return a.all(c, func(all *catalog, q query) (any, error) {
		nodes := map[string][]byte{}
		err := a.each(all, &q, func(raw []byte) error {
			name, node, _, err := split(raw)
			nodes[name] = node
			return err
		})
		list := [][]byte{}
		for _, name := range slices.Sorted(maps.Keys(nodes)) {
			list = append(list, nodes[name])
		}
		if err == nil {
			list, err = filter[node](q, list)
		}
		return json.RawMessage(join(list)), err
	})
}

// node answers GET /v1/catalog/node/{name}. The node knows machines by their services
// only, so a Consul behind it answers for the others.
func (a *api) node(c face.Call) error {
	wanted, u, unknown := strings.Clone(c.Name()), a.upstream(), false
	err := a.all(c, func(all *catalog, q query) (any, error) {
		out := struct {
			Node     json.RawMessage
			Services map[string]json.RawMessage
		}{Services: map[string]json.RawMessage{}}
		err := a.each(all, &q, func(raw []byte) error {
			name, node, instance, err := split(raw)
			if err != nil || name != wanted {
				return err
			}
			out.Node = node
			kept, err := filter[service](q, [][]byte{instance})
			if err != nil || len(kept) == 0 {
				return err
			}
			var of struct{ ID string }
			err = json.Unmarshal(instance, &of)
			out.Services[of.ID] = instance
			return err
		})
		switch {
		case err != nil || out.Node != nil:
			return out, err
		case u != nil:
			unknown = true
			return nil, registry.ErrNotFound
		}
		return nil, nil //nolint:nilnil // Consul says null of a node that does not exist
	})
	if unknown {
		return u.forward(c)
	}
	return err
}

// split returns the parts of an element.
func split(raw []byte) (name string, node, service json.RawMessage, err error) {
	var e struct{ Node, Service json.RawMessage }
	var of struct{ Node string }
	if err = json.Unmarshal(raw, &e); err == nil {
		err = json.Unmarshal(e.Node, &of)
	}
	return of.Node, e.Node, e.Service, err
}

// each calls yield for each instance that the query keeps.
func (a *api) each(all *catalog, q *query, yield func(raw []byte) error) error {
	for i := range all.found {
		out := &all.found[i].Result
		picked, err := pick(a.elements(out.Record), out, q)
		if err != nil {
			return err
		}
		for _, raw := range picked {
			if err := yield(raw); err != nil {
				return err
			}
		}
	}
	return nil
}

// all answers a request about all services. It waits for a change if the client
// knows the present state.
func (a *api) all(c face.Call, write func(all *catalog, q query) (any, error)) error {
	q, err := a.read(c)
	if err != nil {
		return err
	}
	c.Select(registry.Select{Health: registry.HealthMaintenance})
	now, err := load(c)
	if err != nil {
		return failure(err)
	}
	if wait := q.patience(now.index); wait > 0 {
		prefix, known := "", now.index
		err = c.Await(registry.Subscribe{Prefix: &prefix, Kind: registry.KindService}, wait, func() (changed bool, err error) {
			now, err = load(c)
			return err == nil && now.index != known, err
		})
		if err != nil {
			return failure(err)
		}
	}
	body, err := write(now, q)
	if err != nil {
		return failure(err)
	}
	contact(c, now.index, &now.from)
	return c.Write(nil, mediaTypeJSON, encode(body))
}

// load looks up all services. If one cannot be had at the moment, nobody can say
// what the catalog is.
func load(c face.Call) (*catalog, error) {
	all, content := &catalog{index: 1}, fnv.New64a()
	var keys []registry.Key
	for page, err := range paging.Names(registry.NamesQuery{Kind: registry.KindService}, c.Names) {
		if err != nil {
			return nil, err
		}
		if !page.Complete {
			return nil, refuse(http.StatusInternalServerError, "a registry has not listed its services yet, or cannot list them")
		}
		all.index = max(all.index, page.Index)
		all.from.Stale, all.from.Age = all.from.Stale || page.Stale, max(all.from.Age, page.Age)
		for _, row := range page.Rows {
			keys = append(keys, registry.Key{Registry: row.Registry, Name: row.Name})
		}
	}
	for _, f := range c.LookupAll(registry.KindService, keys) {
		up, failed := errors.AsType[*registry.UpstreamError](f.Err)
		switch {
		case f.Err == nil:
			all.found = append(all.found, f)
			all.index = max(all.index, f.Result.Index)
			_ = binary.Write(content, binary.LittleEndian, f.Result.Record.Hash()) // a hash takes everything
		case errors.Is(f.Err, registry.ErrNotFound), errors.Is(f.Err, registry.ErrDenied), failed && up.NameOnly:
		default:
			return nil, f.Err
		}
	}
	all.index = all.index&^contentBits | content.Sum64()&contentBits
	return all, nil
}
