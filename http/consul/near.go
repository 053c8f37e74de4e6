package consul

import (
	"cmp"
	"context"
	"net/url"
	"slices"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// nearestFirst returns the elements of a service in the order that Consul gives their
// machines for the parameter near. Only the order comes from Consul, so a blocking query
// waits at the node, and takes none of Consul's few connections. If Consul does not tell
// it, the order stays.
func (a *api) nearestFirst(c face.Call, elements [][]byte, of *registry.Result, near string) [][]byte {
	u, key := a.upstream(), of.Record.Key
	consulKnows := u != nil && key.Registry == u.Registry && !of.Lags()
	if !consulKnows || len(elements) < 2 {
		return elements
	}
	if of.Stale && seemsDown(c, u) { // a frozen answer does not show that
		return elements
	}
	if name, _ := u.Name(key.Name); name != key.Name { // Consul has another name for the service
		return elements
	}
	ctx, cancel := context.WithTimeout(context.Background(), selfTimeout)
	defer cancel()
	var rows []struct{ Node string }
	if u.get(ctx, "/v1/catalog/service/"+url.PathEscape(key.Name), url.Values{"near": {near}, "stale": {""}}, &rows) != nil {
		return elements
	}
	onMachine := map[string][][]byte{}
	var machines []string
	for _, raw := range elements {
		machine, _, _, _ := split(raw) // one without a name comes last
		if onMachine[machine] == nil {
			machines = append(machines, machine)
		}
		onMachine[machine] = append(onMachine[machine], raw)
	}
	nearness := make(map[string]int, len(rows)) // 0: Consul has not named the machine
	for i, row := range rows {
		nearness[row.Node] = len(rows) - i
	}
	slices.SortStableFunc(machines, func(a, b string) int { return cmp.Compare(nearness[b], nearness[a]) })
	sorted := make([][]byte, 0, len(elements))
	for _, machine := range machines {
		sorted = append(sorted, onMachine[machine]...)
	}
	return sorted
}
