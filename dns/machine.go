package dns

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/registry"
)

// A machine has the addresses that its registry gives it, or else those of the
// instances on it. Its strings are copies, which keep no evicted record alive.
type machine struct {
	own       bool // the registry describes the machine itself
	addresses []netip.Addr
	alias     string   // a host name, which counts only without addresses
	texts     []string // of TXT records

	service registry.Key // whose freshness counts for the machine
	hash    uint64       // of its record
	stale   bool         // that record was stale
}

// An element is what DNS needs of an instance that Consul describes.
type element struct {
	Node struct {
		Address               string
		TaggedAddresses, Meta map[string]string
	}
	Service struct{ Address string }
}

// rawOf returns what the registry wrote of an instance, or nothing.
func rawOf(rec *registry.Record, in *registry.Instance) []byte {
	if end := int(in.Raw.Off) + int(in.Raw.Len); end <= len(rec.Document) {
		return rec.Document[in.Raw.Off:end]
	}
	return nil
}

func parseElement(raw []byte) (e element, ok bool) {
	ok = len(raw) > 0 && json.Unmarshal(raw, &e) == nil && e.Node.Address != ""
	return e, ok
}

// addMachines notes the machines on which a service runs. One fresh description of
// a machine is enough, but one that is pieced together is as stale as any piece.
func addMachines(of map[string]*machine, a *registry.Answer, known *datacenter.Map) {
	for i := range a.Record.Instances {
		in := &a.Record.Instances[i]
		name := strings.ToLower(in.Node)
		m := of[name]
		if name == "" || m != nil && m.own && (!m.stale || a.Stale) {
			continue
		}
		if e, ok := parseElement(rawOf(a.Record, in)); ok {
			of[strings.Clone(name)] = described(&e).from(a)
			continue
		}
		if part, _, merged := strings.Cut(in.ID, "/"); known.IsConsul(a.Record.Key.Registry) || merged && known.IsConsul(part) {
			continue // the machine has an address in Consul, which the node has not kept
		}
		if m == nil {
			m = new(machine).from(a)
			of[strings.Clone(name)] = m
		}
		if !m.own {
			m.addInstance(in, a)
		}
	}
}

func (m *machine) from(a *registry.Answer) *machine {
	key := a.Record.Key
	m.service, m.hash, m.stale = registry.Key{Registry: strings.Clone(key.Registry), Name: strings.Clone(key.Name)}, a.Record.Hash(), a.Stale
	return m
}

func (m *machine) addInstance(in *registry.Instance, a *registry.Answer) {
	h, _ := mainOf(in)
	if h.address.IsValid() && !slices.Contains(m.addresses, h.address) {
		m.addresses = append(m.addresses, h.address)
	}
	m.alias = strings.Clone(max(m.alias, h.name)) // the same one, in whichever order the services are read
	if a.Stale && !m.stale {
		m.from(a)
	}
}

// described returns the machine that Consul tells with each instance. The address
// of the instance may be another, as that of a container is.
func described(e *element) *machine {
	main := hostOf(e.Node.Address)
	v4, v6 := families(main, e.Node.TaggedAddresses["lan_ipv4"], e.Node.TaggedAddresses["lan_ipv6"])
	m := &machine{own: true, alias: main.name}
	m.addresses = slices.DeleteFunc([]netip.Addr{v4, v6}, func(a netip.Addr) bool { return !a.IsValid() })
	for _, key := range slices.Sorted(maps.Keys(e.Node.Meta)) {
		text := e.Node.Meta[key]
		if !strings.HasPrefix(strings.ToLower(key), "rfc1035-") { // Consul's mark for a value that stands alone
			text = key + "=" + strings.ReplaceAll(text, "`", "``") // RFC 1464
		}
		if !slices.Contains(m.texts, text) {
			m.texts = append(m.texts, text)
		}
	}
	return m
}

// machine writes the records of a machine. Consul answers TXT also for a machine
// that is an alias otherwise.
func (w *worker) machine(m *machine, ttl uint32) {
	if len(m.addresses) == 0 && m.alias != "" && (w.q.kind != typeTXT || len(m.texts) == 0) {
		w.alias(m.alias, ttl)
		return
	}
	w.addresses(ttl, m.addresses...)
	if w.q.kind != typeTXT && w.q.kind != typeANY {
		return
	}
	for _, text := range m.texts {
		before := w.r.length()
		w.r.text(headerLength, text, ttl)
		if !w.r.keep(before) {
			return
		}
	}
}
