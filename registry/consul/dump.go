package consul

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"strings"
	"time"
)

// dumpPath is Consul's dump of all nodes with their services and checks. Every agent has
// it, with or without the web interface, but it is not documented. So it is not believed
// unchecked. A follower only learns from it when to read its service again, and goes back to a
// query of its own if the dump was wrong. A [download] is compared with a documented answer.
//
// No documented query can do that. The index of /v1/health/state does not move with a
// port, a tag or an instance without checks. That of /v1/catalog/services does, but its
// answer does not say for which service.
const dumpPath = "/v1/internal/ui/nodes"

// dumpTimeout is the least time that a dump gets, since it is the longest of all answers.
const dumpTimeout = 30 * time.Second

// These types have the fields by which a change shows, both in the dump and in
// /v1/health/service. The dump has no index of a node.
type (
	nodeState struct {
		ID, Node, Address     string
		TaggedAddresses, Meta map[string]string
	}
	serviceState struct {
		ID, Service string
		Tags        []string
		ModifyIndex uint64
	}
	checkState struct {
		CheckID, ServiceID, Status string
		ModifyIndex                uint64
	}
)

func hashOf(values ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, values...) // prints maps in the order of their keys
	// Digests are sums, in which similar hashes would cancel out.
	sum := h.Sum64()
	sum = (sum ^ sum>>32) * 0x9e3779b97f4a7c15
	return sum ^ sum>>29
}

func (n *nodeState) hash() uint64 {
	delete(n.Meta, "consul-version") // the dump adds it where it is missing
	return hashOf(n.ID, n.Node, n.Address, n.TaggedAddresses, n.Meta)
}

// hash returns a hash of the instance on a node, given the sum of the hashes of its checks
// and those of the node.
func (s *serviceState) hash(node, checks uint64) uint64 {
	return hashOf(node, s.ID, s.ModifyIndex, checks)
}

func (c *checkState) hash() uint64 { return hashOf(c.CheckID, c.Status, c.ModifyIndex) }

func (c *checkState) statusHash() uint64 { return hashOf(c.CheckID, c.Status) }

// digestHealth returns the digest of a body of /v1/health/service: the sum of the hashes of
// its instances.
func digestHealth(body []byte) (digest uint64) {
	var elements []struct {
		Node    nodeState
		Service serviceState
		Checks  []checkState
	}
	_ = json.Unmarshal(body, &elements) // what cannot be read makes a digest that the dump does not confirm
	for i := range elements {
		e, checks := &elements[i], uint64(0)
		for k := range e.Checks {
			checks += e.Checks[k].hash()
		}
		digest += e.Service.hash(e.Node.hash(), checks)
	}
	return digest
}

// A dumpedNode is an element of the dump.
type dumpedNode struct {
	nodeState
	PeerName string
	Services []serviceState
	Checks   []checkState
}

// digestDump returns a digest of each service, by its name in lower case, and the size of the dump. With
// checkState.hash, that is the digest which [digestHealth] would find.
func (o *Options) digestDump(body io.Reader, hashCheck func(*checkState) uint64) (digests map[string]uint64, size int64, _ error) {
	digests = map[string]uint64{}
	size, err := eachNode(body, func(n *dumpedNode) { o.digestNode(n, hashCheck, digests) })
	return digests, size, err
}

// eachNode reads the nodes of a dump, and returns its size. A dump may be many times larger than all
// that the cache holds, so only one node is in memory at a time.
func eachNode[T any](body io.Reader, take func(*T)) (size int64, _ error) {
	dec := json.NewDecoder(body)
	switch first, err := dec.Token(); {
	case err != nil:
		return 0, fmt.Errorf("dump of nodes: %w", err)
	case first == nil: // null: the token may read no node
		return 0, nil
	case first != json.Delim('['):
		return 0, fmt.Errorf("dump of nodes: a JSON array expected, found %.40v", first)
	}
	for dec.More() {
		var n T
		if err := dec.Decode(&n); err != nil {
			return 0, fmt.Errorf("dump of nodes: %w", err)
		}
		take(&n)
	}
	if _, err := dec.Token(); err != nil {
		return 0, fmt.Errorf("dump of nodes: its end is missing: %w", err)
	}
	return dec.InputOffset(), nil
}

// digestNode adds the instances of a node to the digests. The dump ignores the options that select
// instances, so they are applied here.
func (o *Options) digestNode(n *dumpedNode, hashCheck func(*checkState) uint64, digests map[string]uint64) {
	if n.PeerName != "" || !o.selectsNode(n.Meta) {
		return
	}
	node, checks := n.hash(), map[string]uint64{} // by the id of their service; "": of the node
	for k := range n.Checks {
		checks[strings.ToLower(n.Checks[k].ServiceID)] += hashCheck(&n.Checks[k])
	}
	for k := range n.Services {
		s, hash := &n.Services[k], uint64(0)
		if o.selectsTags(s.Tags) {
			hash = s.hash(node, checks[""]+checks[strings.ToLower(s.ID)])
		}
		digests[strings.ToLower(s.Service)] += hash
	}
}

func (o *Options) selectsNode(meta map[string]string) bool {
	for key, want := range o.NodeMeta {
		if got, ok := meta[key]; !ok || got != want {
			return false
		}
	}
	return true
}

func (o *Options) selectsTags(tags []string) bool {
	for _, want := range o.Tags {
		if !slices.ContainsFunc(tags, func(tag string) bool { return strings.EqualFold(tag, want) }) {
			return false
		}
	}
	return true
}
