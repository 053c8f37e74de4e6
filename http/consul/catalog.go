package consul

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/internal/blocking"
	"github.com/edgecache/edgecache/registry"
)

// services answers GET /v1/catalog/services.
func (a *api) services(c face.Call) error {
	q, err := a.read(c)
	if err != nil {
		return err
	}
	return a.answerAll(c, q, "services", func(l listing) face.Builder { return newServiceList(l) })
}

// state answers GET /v1/health/state/{name}.
func (a *api) state(c face.Call) error {
	state := strings.Clone(c.Name())
	if !slices.Contains([]string{"any", "passing", "warning", "critical"}, state) {
		return refuse(http.StatusBadRequest, "state %q: any, passing, warning or critical expected", state)
	}
	return a.answerOfMachines(c, "state/"+state, func(l listing) face.Builder {
		return &checkList{listing: l, state: state, seen: map[[2]string]bool{}, body: beginBody([]byte("["))}
	})
}

// nodes answers GET /v1/catalog/nodes.
func (a *api) nodes(c face.Call) error {
	return a.answerOfMachines(c, "nodes", func(l listing) face.Builder { return &nodeList{l, map[string][]byte{}} })
}

// node answers GET /v1/catalog/node/{name}. The node knows machines by their services
// only, so a Consul behind it answers for the others.
func (a *api) node(c face.Call) error {
	q, err := a.read(c)
	if err != nil {
		return err
	}
	wanted := strings.Clone(c.Name())
	v, err := a.all(c, q, "node/"+wanted, func(l listing) face.Builder {
		return &nodeDetail{listing: l, wanted: wanted, Services: map[string]json.RawMessage{}}
	})
	switch u := a.upstream(); {
	case err != nil:
		return err
	case !bytes.Equal(v.Body.Bytes, []byte(noNode)):
	case u != nil:
		return a.forward(c, u)
	case v.Lack != nil:
		return failure(v.Lack)
	case strings.EqualFold(wanted, a.Node) && a.Datacenters().HasConsul():
		return needsProxy("no service runs on " + wanted + ", so only Consul knows that machine")
	case strings.EqualFold(wanted, a.Node): // consul-template asks for the machine that /v1/agent/self names
		v.Body = face.NewBody(encode(nodeDetail{Node: encode(a.ownNode(c)), Services: map[string]json.RawMessage{}}))
	}
	return writeView(c, &v)
}

// answerOfMachines answers with a list in which Consul also has the machines without services.
func (a *api) answerOfMachines(c face.Call, route string, begin func(listing) face.Builder) error {
	q, err := a.read(c)
	if err != nil {
		return err
	}
	if done, err := a.preferConsul(c, &q); done {
		return err
	}
	return a.answerAll(c, q, route, begin)
}

func (a *api) answerAll(c face.Call, q query, route string, begin func(listing) face.Builder) error {
	v, err := a.all(c, q, route, begin)
	if err != nil {
		return err
	}
	return writeView(c, &v)
}

func writeView(c face.Call, v *face.View) error {
	contact(c, v.Index, &v.From)
	return c.WriteBody(&v.From, mediaTypeJSON, v.Body)
}

// all returns the view for a request about all services. It waits for a change if
// the client knows the present state.
//
// Consul's index of a list is that of whole tables, and clients such as APISIX take its
// move as the sign to read instances again. So the index of a catalog's list moves with
// every registration, and that of a list of checks also with every check.
func (a *api) all(c face.Call, q query, route string, begin func(listing) face.Builder) (face.View, error) {
	meta := c.Values("node-meta")
	if strings.HasPrefix(route, "node/") { // Consul ignores the parameter there
		meta, q.meta = nil, nil
	}
	expression, _ := c.Query("filter")
	wanted := &face.ViewQuery{
		Key: face.KeyOf("consul", route, a.Datacenters().Local(), face.KeyOf(meta...), expression), From: q.from,
		Select: registry.Select{Health: registry.HealthMaintenance}, Costly: q.filter != nil,
		Hash: registrationHash,
		New: func() face.Builder {
			if q.filter != nil {
				q.filter.meter = nil // each build of a blocking query has the whole budget
			}
			return begin(listing{a, &q})
		},
	}
	if route == "services" && !q.narrowed() {
		wanted.NewTags = func() face.TagBuilder { return newServiceList(listing{a, &q}) }
	}
	if strings.HasPrefix(route, "state/") {
		wanted.Hash = (*registry.Record).Hash
	}
	if q.consistent {
		if err := a.readAllThrough(c, wanted); err != nil {
			return face.View{}, err
		}
	}
	v, err := face.ViewOf(c, wanted)
	if wait := q.patienceFor(v.Index, &v.Live); err == nil && wait > 0 {
		v, err = q.awaitView(c, wanted, v, wait)
	}
	if err == nil && q.isAhead(v.Index, &v.Live) {
		err = blocking.ErrBehind
	}
	if err != nil {
		return v, failure(err)
	}
	return v, q.tolerates(&v.Live)
}

// awaitView waits until a view has another index than known. If lists are all that
// it takes, the client follows no service, so none is kept fresh for its sake. The
// wait then also ends when the view needs more.
func (q *query) awaitView(c face.Call, wanted *face.ViewQuery, known face.View, wait time.Duration) (v face.View, err error) {
	to := registry.Subscribe{Prefix: new(""), Kind: registry.KindService, Lists: known.Listed}
	err = c.Await(to, wait, func() (changed bool, err error) {
		v, err = face.ViewOf(c, wanted)
		if err != nil {
			return false, err
		}
		isAhead := q.isAhead(v.Index, &v.Live)
		if isAhead {
			c.LookAgain()
		}
		isConfirmed := q.isAhead(known.Index, &known.Live) && !isAhead
		return v.Index != known.Index || isConfirmed || known.Listed && !v.Listed, nil
	})
	return v, err
}
