package consul

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/blocking"
	"github.com/edgecache/edgecache/registry"
)

// health answers GET /v1/health/service/{name}.
func (a *api) health(c face.Call) error {
	return a.service(c, narrowing{tag: true, passing: true}, func(e *elements, picked [][]byte, q query) (face.Body, error) {
		picked, err := filter[element](q, picked)
		if len(picked) == len(e.list) && q.near == "" {
			return e.body, err
		}
		return face.NewBody(join(picked)), err
	})
}

// rows answers GET /v1/catalog/service/{name}, which has the same instances in
// another form.
func (a *api) rows(c face.Call) error {
	return a.service(c, narrowing{tag: true}, func(_ *elements, picked [][]byte, q query) (face.Body, error) {
		list, err := rowsOf(picked, q)
		return face.NewBody(join(list)), err
	})
}

// rowsOf returns the rows of the elements that the filter keeps.
func rowsOf(elements [][]byte, q query) ([][]byte, error) {
	list := make([][]byte, len(elements))
	for i, raw := range elements {
		var err error
		if list[i], err = rowOf(raw); err != nil {
			return nil, err
		}
	}
	return filter[row](q, list)
}

// checks answers GET /v1/health/checks/{name}.
func (a *api) checks(c face.Call) error {
	return a.service(c, narrowing{}, func(_ *elements, picked [][]byte, q query) (face.Body, error) {
		list := [][]byte{}
		for _, raw := range picked {
			of, err := checksIn(raw)
			if err != nil {
				return face.Body{}, err
			}
			for _, k := range of {
				if k.ServiceID != "" {
					list = append(list, k.raw)
				}
			}
		}
		list, err := filter[check](q, list)
		return face.NewBody(join(list)), err
	})
}

// service answers a request about one service. It waits for a change if the
// client knows the present state.
func (a *api) service(c face.Call, by narrowing, write func(e *elements, picked [][]byte, q query) (face.Body, error)) error {
	q, err := a.read(c)
	if err == nil {
		err = q.narrow(c, by)
	}
	if err == nil && q.consistent && registry.CheckName(c.Name()) == nil {
		err = a.readThrough(c, registry.KindService, q.from, c.Name())
	}
	if err != nil {
		return err
	}
	if _, merges := c.Query("merge-central-config"); merges { // the node holds no configuration entries
		_, _ = lookup(c, q.from, c.Name()) // so that it has the service in an outage
		if done, err := a.preferConsul(c, &q); done {
			return err
		}
	}
	out, err := lookup(c, q.from, c.Name())
	if answered(err) {
		known := q.serviceIndex(out.Index, err == nil)
		if wait := q.patienceFor(known, &out.Answer); wait > 0 {
			out, err = await(c, q, known, q.isAhead(known, &out.Answer), wait)
		}
	}
	if !answered(err) {
		if wrong := registry.CheckName(c.Name()); wrong != nil {
			err = refuse(http.StatusBadRequest, "Invalid service: %v", wrong)
		}
		return failure(err)
	}
	if q.isAhead(q.serviceIndex(out.Index, err == nil), &out.Answer) {
		return failure(blocking.ErrBehind)
	}
	if old := q.tolerates(&out.Answer); old != nil {
		return old
	}
	if err != nil {
		if q.filter != nil {
			if _, wrong := write(&elements{}, nil, q); wrong != nil {
				return wrong
			}
		}
		q.contact(c, q.serviceIndex(out.Index, false), &out.Answer)
		return c.Write(&out.Answer, mediaTypeJSON, []byte("[]"))
	}
	e := a.elements(out.Record)
	picked, err := pick(e, out, &q)
	if err != nil {
		return failure(err)
	}
	if q.near != "" {
		picked = a.nearestFirst(c, picked, out, q.near)
	}
	body, err := write(e, picked, q)
	if err != nil {
		return failure(err)
	}
	q.contact(c, q.serviceIndex(out.Index, true), &out.Answer)
	return c.WriteBody(&out.Answer, mediaTypeJSON, body)
}

// answered reports whether a lookup found a service, or that there is none.
func answered(err error) bool { return err == nil || errors.Is(err, registry.ErrNotFound) }

// lookup asks the registries in their order, until one does not deny that the
// service exists. An absence has the highest of their indexes.
func lookup(c face.Call, from []string, name string) (out *registry.Result, err error) {
	index := uint64(0)
	for _, registryName := range from {
		if out, err = c.Lookup(registry.KindService, registryName, name); !errors.Is(err, registry.ErrNotFound) {
			return out, err
		}
		index = max(index, out.Index)
	}
	out.Index = index
	return out, err
}

func await(c face.Call, q query, known uint64, wasAhead bool, wait time.Duration) (out *registry.Result, err error) {
	to := registry.Subscribe{Names: []string{strings.Clone(c.Name())}, Kind: registry.KindService}
	err = c.Await(to, wait, func() (changed bool, err error) {
		out, err = lookup(c, q.from, to.Names[0])
		if !answered(err) {
			return false, err
		}
		index := q.serviceIndex(out.Index, err == nil)
		if q.isAhead(index, &out.Answer) {
			c.LookAgain()
			return false, err
		}
		return index != known || wasAhead, err
	})
	return out, err
}

// pick returns the elements that the selection and the query keep.
func pick(e *elements, out *registry.Result, q *query) ([][]byte, error) {
	if e.bare && (len(q.meta) > 0 || q.filter != nil && q.filter.ofMachine) {
		return nil, refuse(http.StatusBadRequest, "service %s: this node does not hold the machines of all its instances; "+
			"set documents: true on its registry, or put that first in its merge", out.Record.Key.Name)
	}
	sel := out.Selection
	if len(q.tags) > 0 || len(q.meta) > 0 {
		out.Selection.Expand(out.Record)
		sel = registry.Selection{Picks: make([]int32, 0, len(out.Selection.Picks))}
		for _, i := range out.Selection.Picks {
			if !q.tagged(&out.Record.Instances[i]) {
				continue
			}
			if ok, err := q.onNode(e.list[i]); err != nil {
				return nil, err
			} else if ok {
				sel.Picks = append(sel.Picks, i)
			}
		}
	}
	if q.routes && q.filter == nil { // a filter comes later, and may want the standbys alone
		sel.DropStandbys(out.Record)
	}
	if sel.All {
		return e.list, nil
	}
	list := make([][]byte, len(sel.Picks))
	for at, i := range sel.Picks {
		list[at] = e.list[i]
	}
	return list, nil
}

// rowOf turns an element into a row of /v1/catalog/service. Fields that this
// package does not know keep their names, with Service before them.
func rowOf(raw []byte) ([]byte, error) {
	var e struct{ Node, Service map[string]json.RawMessage }
	if err := json.Unmarshal(raw, &e); err != nil {
		return nil, err
	}
	row := map[string]json.RawMessage{"ServiceKind": json.RawMessage(`""`)} // which an element without a kind leaves out
	for field, value := range e.Node {
		if field == "Meta" {
			field = "NodeMeta"
		}
		row[field] = value
	}
	for field, value := range e.Service {
		switch field {
		case "Meta":
			if field = "ServiceMeta"; string(value) == "null" {
				value = json.RawMessage("{}") // Consul does so in rows alone
			}
		case "Service":
			field = "ServiceName"
		case "CreateIndex", "ModifyIndex", "Namespace", "Partition", "PeerName":
		default:
			field = "Service" + field
		}
		row[field] = value
	}
	return encode(row), nil
}

// A rawCheck is a check as Consul wrote it, with what the face reads of it.
type rawCheck struct {
	Node, CheckID, Status, ServiceID, ServiceName string
	raw                                           []byte
}

func checksIn(element []byte) ([]rawCheck, error) {
	var e struct{ Checks []json.RawMessage }
	if err := json.Unmarshal(element, &e); err != nil {
		return nil, err
	}
	list := make([]rawCheck, len(e.Checks))
	for i, raw := range e.Checks {
		if err := json.Unmarshal(raw, &list[i]); err != nil {
			return nil, err
		}
		list[i].raw = raw
	}
	return list, nil
}
