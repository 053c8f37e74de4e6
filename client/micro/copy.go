package micro

import "maps"

// copyServices returns a copy that shares nothing with services. If shared is set, it
// shares the maps and the values of endpoints, as a copy of go-micro's cache does.
func copyServices(services []*service, shared bool) []*service {
	services = copyList(services)
	for _, s := range services {
		s.Nodes, s.Endpoints = copyList(s.Nodes), copyList(s.Endpoints)
		if shared {
			continue
		}
		s.Metadata = maps.Clone(s.Metadata)
		for _, n := range s.Nodes {
			n.Metadata = maps.Clone(n.Metadata)
		}
		for _, e := range s.Endpoints {
			e.Metadata, e.Request, e.Response = maps.Clone(e.Metadata), copyValue(e.Request), copyValue(e.Response)
		}
	}
	return services
}

func copyValue(v *value) *value {
	if v == nil {
		return nil
	}
	v = new(*v)
	copyFields(v)
	return v
}

func copyFields(v *value) {
	v.Values = copyList(v.Values)
	for _, field := range v.Values {
		copyFields(field)
	}
}

// copyList copies a list and its elements in two allocations. It leaves out nil
// elements, on which go-micro would panic.
func copyList[T any](list []*T) []*T {
	if list == nil {
		return nil
	}
	elements, pointers := make([]T, len(list)), make([]*T, 0, len(list))
	for i, p := range list {
		if p != nil {
			elements[i] = *p
			pointers = append(pointers, &elements[i])
		}
	}
	return pointers
}
