package consul

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// A listing is what the builders of all routes about all services have.
type listing struct {
	api *api
	q   *query
}

// narrowed reports whether the query keeps only some instances.
func (q *query) narrowed() bool { return q.filter != nil || len(q.meta) > 0 }

// pick returns the elements of a service that the query keeps.
func (l listing) pick(out *registry.Result) ([][]byte, error) {
	return pick(l.api.elements(out.Record), out, l.q)
}

// runsOnly reports whether all instances of a record name a machine that fits.
func runsOnly(rec *registry.Record, fits func(machine string) bool) bool {
	for i := range rec.Instances {
		if name := rec.Instances[i].Node; name == "" || !fits(name) {
			return false
		}
	}
	return true
}

// A listBody is a JSON list or object that is written item by item, with the hash of
// its content. That leaves out CreateIndex and ModifyIndex. In what the node describes
// itself, they differ from node to node, and move with changes that the body does not
// show.
type listBody struct {
	text    face.Buffer
	content *xxhash.Digest
	items   int
}

func beginBody(opening []byte) *listBody {
	b := &listBody{content: xxhash.New()}
	b.write(opening)
	return b
}

func (b *listBody) write(text []byte) {
	b.text.Add(text)
	hashWithoutIndexes(b.content, text)
}

func (b *listBody) add(items ...[]byte) {
	for _, item := range items {
		if b.items++; b.items > 1 {
			b.write([]byte(","))
		}
		b.write(item)
	}
}

func (b *listBody) finish(closing string) (face.Body, uint64, error) {
	b.write([]byte(closing))
	return b.text.Body(), b.content.Sum64(), nil
}

// finished returns a whole body with the hash of its content.
func finished(body []byte) (face.Body, uint64, error) { return beginBody(body).finish("") }

func hashWithoutIndexes(h *xxhash.Digest, text []byte) {
	for part := range bytes.SplitSeq(text, []byte(`Index":`)) {
		_, _ = h.Write(bytes.TrimLeft(part, "0123456789")) // a hash takes everything
	}
}

// registrationHash returns a hash of the instances of a service, without their checks.
func registrationHash(rec *registry.Record) uint64 {
	h := xxhash.New()
	var fields []byte
	add := func(texts ...string) {
		for _, text := range texts {
			fields = append(append(fields, text...), 0)
		}
	}
	for i := range rec.Instances {
		in, raw := &rec.Instances[i], rawOf(rec, i)
		fields = fields[:0]
		add(in.ID, in.Node, in.Version, in.Region, in.Zone)
		add(in.Tags...)
		for key, value := range in.Metadata.All() {
			add(key, value)
		}
		for _, e := range in.Endpoints {
			add(e.Name, e.Address, e.URL)
			fields = binary.AppendUvarint(fields, uint64(e.Port))
		}
		// Consul writes the checks last. What comes before them has more than the fields,
		// and has the weights as they were registered, which no check changes.
		checks := bytes.LastIndex(raw, []byte(`"Checks":`))
		if checks >= 0 {
			hashWithoutIndexes(h, raw[:checks])
		}
		if checks < 0 || rec.IsReweighted() {
			fields = binary.AppendUvarint(fields, uint64(in.Weight))
		}
		_, _ = h.Write(fields)
	}
	return h.Sum64()
}

// A serviceList builds /v1/catalog/services. A service of which the node holds only
// the name has no tags.
type serviceList struct {
	listing
	tags map[string][]string
}

func newServiceList(l listing) *serviceList { return &serviceList{l, map[string][]string{}} }

func (b *serviceList) AddTags(name string, tags []string) {
	kept := make([]string, len(tags))
	for i, tag := range tags {
		kept[i] = strings.Clone(tag)
	}
	slices.Sort(kept)
	b.tags[strings.Clone(name)] = slices.Compact(kept)
}

func (b *serviceList) Add(out *registry.Result) error {
	var tags []string
	if !b.q.narrowed() {
		out.Selection.Expand(out.Record)
		for _, i := range out.Selection.Picks {
			tags = append(tags, out.Record.Instances[i].Tags...)
		}
		b.AddTags(out.Record.Key.Name, tags)
		return nil
	}
	rows, err := b.pick(out)
	if err == nil {
		rows, err = rowsOf(rows, *b.q)
	}
	if err != nil || len(rows) == 0 {
		return err
	}
	for _, raw := range rows {
		var of struct{ ServiceTags []string }
		if err := json.Unmarshal(raw, &of); err != nil {
			return err
		}
		tags = append(tags, of.ServiceTags...)
	}
	b.AddTags(out.Record.Key.Name, tags)
	return nil
}

func (b *serviceList) Finish(gaps *face.Gaps) (face.Body, uint64, error) {
	if !b.q.narrowed() {
		for _, name := range gaps.Unknown {
			b.AddTags(name, nil)
		}
	}
	if gaps.Empty != nil && len(b.tags) == 0 {
		return face.Body{}, 0, gaps.Empty
	}
	return finished(encode(b.tags))
}

// A checkList builds /v1/health/state.
type checkList struct {
	listing
	state string
	seen  map[[2]string]bool // the checks of machines, which come with each instance there
	body  *listBody
}

func (b *checkList) Add(out *registry.Result) error {
	elements, err := b.pick(out)
	if err != nil {
		return err
	}
	var list [][]byte
	own := map[[2]string]bool{}
	for _, raw := range elements {
		if b.state != "any" && !bytes.Contains(raw, []byte(b.state)) {
			continue
		}
		checks, err := checksIn(raw)
		if err != nil {
			return err
		}
		for _, k := range checks {
			seen, id := own, [2]string{k.Node, k.CheckID}
			if k.ServiceName == "" {
				seen = b.seen
			}
			if !seen[id] && (b.state == "any" || b.state == k.Status) {
				seen[id], list = true, append(list, k.raw)
			}
		}
	}
	list, err = filter[check](*b.q, list)
	b.body.add(list...)
	return err
}

func (b *checkList) Finish(gaps *face.Gaps) (face.Body, uint64, error) {
	if gaps.Empty != nil {
		return face.Body{}, 0, gaps.Empty
	}
	return b.body.finish("]")
}

// A nodeList builds /v1/catalog/nodes. The first instance on a machine describes it.
type nodeList struct {
	listing
	nodes map[string][]byte
}

func (b *nodeList) Add(out *registry.Result) error {
	if !b.q.narrowed() && runsOnly(out.Record, func(machine string) bool { return b.nodes[machine] != nil }) {
		return nil
	}
	elements, err := b.pick(out)
	for _, raw := range elements {
		name, node, _, err := split(raw)
		if err != nil {
			return err
		}
		if b.nodes[name] == nil {
			b.nodes[name] = node
		}
	}
	return err
}

func (b *nodeList) Finish(gaps *face.Gaps) (face.Body, uint64, error) {
	if gaps.Empty != nil {
		return face.Body{}, 0, gaps.Empty
	}
	var list [][]byte
	for _, name := range slices.Sorted(maps.Keys(b.nodes)) {
		list = append(list, b.nodes[name])
	}
	list, err := filter[node](*b.q, list)
	if err != nil {
		return face.Body{}, 0, err
	}
	body := beginBody([]byte("["))
	body.add(list...)
	return body.finish("]")
}

// noNode is what Consul says of a machine that does not exist.
const noNode = "null"

// A nodeDetail builds /v1/catalog/node, and is its body.
type nodeDetail struct {
	listing
	wanted string

	Node     json.RawMessage
	Services map[string]json.RawMessage
}

func (b *nodeDetail) Add(out *registry.Result) error {
	if runsOnly(out.Record, func(machine string) bool { return !strings.EqualFold(machine, b.wanted) }) {
		return nil
	}
	elements, err := b.pick(out)
	for _, raw := range elements {
		if err := b.addInstance(raw); err != nil {
			return err
		}
	}
	return err
}

func (b *nodeDetail) addInstance(raw []byte) error {
	name, node, instance, err := split(raw)
	if err != nil || !strings.EqualFold(name, b.wanted) {
		return err
	}
	if b.Node == nil {
		b.Node = node
	}
	kept, err := filter[service](*b.q, [][]byte{instance})
	if err != nil || len(kept) == 0 {
		return err
	}
	var of struct{ ID, Service string }
	err = json.Unmarshal(instance, &of)
	if b.Services[of.ID] != nil { // other registries keep ids unique only within a service
		of.ID = of.Service + ":" + of.ID
	}
	b.Services[of.ID] = instance
	return err
}

func (b *nodeDetail) Finish(*face.Gaps) (face.Body, uint64, error) {
	if b.Node == nil {
		return finished([]byte(noNode))
	}
	body := beginBody(slices.Concat([]byte(`{"Node":`), b.Node, []byte(`,"Services":{`)))
	for _, id := range slices.Sorted(maps.Keys(b.Services)) {
		body.add(slices.Concat(encode(id), []byte(":"), b.Services[id]))
	}
	return body.finish("}}")
}

// split returns copies of the parts of an element.
func split(raw []byte) (name string, node, service json.RawMessage, err error) {
	var e struct{ Node, Service json.RawMessage }
	var of struct{ Node string }
	if err = json.Unmarshal(raw, &e); err == nil {
		err = json.Unmarshal(e.Node, &of)
	}
	return of.Node, e.Node, e.Service, err
}
