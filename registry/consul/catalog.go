package consul

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// A catalog has the parts of all instances, from which it puts together what /v1/health/service would
// answer. The parts come from [dumpPath], except for the nodes, of which the dump lacks some fields.
// Nobody changes a catalog once it is downloaded.
type catalog struct {
	services map[string][]placement // by name in lower case, in the order of Consul's answer
	indented bool                   // as an agent in development mode writes JSON
}

// A machine is a node of Consul.
type machine struct {
	hash   uint64   // of its [nodeState] in the dump
	text   []byte   // from the list of nodes; nil: that shows it otherwise than the dump
	checks [][]byte // those that belong to no service
}

// A placement is an instance on its machine. All texts are compact JSON.
type placement struct {
	on      *machine
	service []byte
	checks  [][]byte
	plain   bool // the service has only plainFields
}

// plainFields are the fields of a service that the dump is known to show as /v1/health/service does. One
// sample cannot prove that of others. For a service with Ports, for example, only the latter fills in Port.
var plainFields = []string{
	"Kind", "ID", "Service", "Tags", "Address", "TaggedAddresses", "Meta", "Port", "SocketPath", "Weights", "EnableTagOverride",
	"Locality", "Proxy", "Connect", "Namespace", "Partition", "PeerName", "CreateIndex", "ModifyIndex",
}

func isPlain(service []byte) bool {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(service, &fields) // it has been read as an object
	for name := range fields {
		if !slices.Contains(plainFields, name) {
			return false
		}
	}
	return true
}

// isUnknown reports whether only Consul can tell how the instance looks in its answer.
func (p placement) isUnknown() bool { return p.on.text == nil || !p.plain }

// A withText is a value together with the compact JSON that it was read from.
type withText[T any] struct {
	value T
	text  []byte
}

// UnmarshalJSON implements [json.Unmarshaler].
func (w *withText[T]) UnmarshalJSON(data []byte) error {
	var text bytes.Buffer
	if err := json.Compact(&text, data); err != nil {
		return err
	}
	w.text = bytes.Clone(text.Bytes()) // the buffer also has room for the indentation
	return json.Unmarshal(w.text, &w.value)
}

// readCatalog reads the dump. The machines that it returns have no text yet.
func (o *Options) readCatalog(dump io.Reader) (*catalog, []*machine, error) {
	type dumped struct {
		nodeState
		PeerName string
		Services []withText[serviceState]
		Checks   []withText[checkState]
	}
	c := &catalog{services: map[string][]placement{}}
	var machines []*machine
	_, err := eachNode(dump, func(n *dumped) {
		if n.PeerName != "" || !o.selectsNode(n.Meta) {
			return
		}
		checks := map[string][][]byte{} // by the id of their service
		for _, k := range n.Checks {
			id := strings.ToLower(k.value.ServiceID)
			checks[id] = append(checks[id], withList(k.text, "ServiceTags"))
		}
		m := &machine{hash: n.hash(), checks: checks[""]}
		machines = append(machines, m)
		for _, s := range n.Services {
			if name := strings.ToLower(s.value.Service); o.selectsTags(s.value.Tags) {
				c.services[name] = append(c.services[name], placement{m, withList(s.text, "Tags"), checks[strings.ToLower(s.value.ID)], isPlain(s.text)})
			}
		}
	})
	return c, machines, err
}

// withList returns an object with [] in the first field of a name, if that is null. Consul does so
// for /v1/health/service, but not for the dump.
func withList(object []byte, field string) []byte {
	key := []byte(`"` + field + `":`)
	before, after, _ := bytes.Cut(object, key)
	if rest, null := bytes.CutPrefix(after, []byte("null")); null {
		return slices.Concat(before, key, []byte("[]"), rest)
	}
	return object
}

// describe gives the machines their texts from a body of /v1/catalog/nodes.
func describe(machines []*machine, list []byte) error {
	var nodes []withText[nodeState]
	if err := json.Unmarshal(list, &nodes); err != nil {
		return fmt.Errorf("list of nodes: %w", err)
	}
	texts := make(map[uint64][]byte, len(nodes))
	for _, n := range nodes {
		texts[n.value.hash()] = n.text
	}
	for _, m := range machines {
		m.text = texts[m.hash]
	}
	return nil
}

// body returns what /v1/health/service answers for a name, or nil if the catalog cannot tell. It
// never says that there is no instance, because ACLs may hide them.
func (c *catalog) body(name string) []byte {
	var elements [][]byte
	for _, p := range c.services[strings.ToLower(name)] {
		if p.isUnknown() {
			return nil
		}
		checks := bytes.Join(slices.Concat(p.on.checks, p.checks), []byte(","))
		elements = append(elements, fmt.Appendf(nil, `{"Node":%s,"Service":%s,"Checks":[%s]}`, p.on.text, p.service, checks))
	}
	if elements == nil {
		return nil
	}
	body := fmt.Appendf(nil, "[%s]", bytes.Join(elements, []byte(",")))
	if !c.indented {
		return body
	}
	var indented bytes.Buffer
	_ = json.Indent(&indented, body, "", "    ") // all its parts are JSON
	return append(indented.Bytes(), '\n')
}

// samples returns up to n services that the catalog can tell of. Those with a check of their own come first,
// since their answers have every kind of part.
func (c *catalog) samples(n int) []string {
	var checked, others []string
	for _, name := range slices.Sorted(maps.Keys(c.services)) {
		switch list := c.services[name]; {
		case slices.ContainsFunc(list, placement.isUnknown):
		case len(list[0].checks) > 0:
			checked = append(checked, name)
		default:
			others = append(others, name)
		}
	}
	all := append(checked, others...)
	return all[:min(n, len(all))]
}

// hasPlain reports whether any instance has only plainFields.
func (c *catalog) hasPlain() bool {
	for _, list := range c.services {
		if slices.ContainsFunc(list, func(p placement) bool { return p.plain }) {
			return true
		}
	}
	return false
}
