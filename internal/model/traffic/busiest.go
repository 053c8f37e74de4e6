package traffic

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// Busiest returns the clients and the keys with the most reads of these sources, up to limit of each.
// URLs that people see alike count as one key.
func (l *Ledger) Busiest(sources []string, limit int) registry.Busiest {
	out := registry.Busiest{Exact: true, Clients: []registry.BusyClient{}, Keys: []registry.BusyKey{}}
	clients, keys := map[Client]registry.ReadCounts{}, map[registry.Key]registry.ReadCounts{}
	for _, source := range sources {
		for _, r := range l.Sample(source).Reads {
			key := registry.Key{Registry: source, Name: r.Shown()}
			clients[r.Client], keys[key] = r.addedTo(clients[r.Client]), r.addedTo(keys[key])
			out.Reads += r.Weight
			out.Exact = out.Exact && r.Weight == 1
		}
	}
	for _, c := range top(clients, limit, compareClients) {
		out.Clients = append(out.Clients, registry.BusyClient{Address: c.Address.String(), Token: c.Token, Way: c.Way, ReadCounts: clients[c]})
	}
	for _, k := range top(keys, limit, compareKeys) {
		out.Keys = append(out.Keys, registry.BusyKey{Registry: k.Registry, Name: k.Name, ReadCounts: keys[k]})
	}
	return out
}

func (r *Read) addedTo(n registry.ReadCounts) registry.ReadCounts {
	n.Reads += r.Weight
	switch r.Outcome {
	case Hit, Stale:
		n.Cached += r.Weight
	case Error:
		n.Errors += r.Weight
	}
	return n
}

func top[K comparable](counts map[K]registry.ReadCounts, limit int, tie func(a, b K) int) []K {
	sorted := slices.SortedFunc(maps.Keys(counts), func(a, b K) int {
		return cmp.Or(cmp.Compare(counts[b].Reads, counts[a].Reads), tie(a, b))
	})
	return sorted[:min(len(sorted), limit)]
}

func compareClients(a, b Client) int {
	return cmp.Or(a.Address.Compare(b.Address), cmp.Compare(a.Token, b.Token), cmp.Compare(a.Way, b.Way))
}

func compareKeys(a, b registry.Key) int {
	return cmp.Or(cmp.Compare(a.Registry, b.Registry), cmp.Compare(a.Name, b.Name))
}
